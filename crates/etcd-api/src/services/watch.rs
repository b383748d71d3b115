//! The service `etcdserverpb.Watch`.
//!
//! A [`Session`] is one watch stream. [`watch()`] serves it over HTTP/2, and [`WatchStream`] provides it to other code in
//! this process.

mod encode;
mod fragment;
mod local;
mod responses;
mod session;

pub use local::WatchStream;
pub(crate) use responses::watch;
use session::Session;

#[cfg(test)]
mod tests;
