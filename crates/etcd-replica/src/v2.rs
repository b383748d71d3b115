//! The keys of the v2 API: their expiry, and the implementation of the API's trait.

pub(crate) mod expiry;
#[cfg(feature = "v2")]
pub(crate) mod service;
