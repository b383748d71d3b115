//! Additions to the HTTP/2 library that gRPC needs: any `:authority`, a limit for pings, and resets of streams.

pub(crate) mod authority;
pub(crate) mod frame;
pub(crate) mod pings;
pub(crate) mod streams;
