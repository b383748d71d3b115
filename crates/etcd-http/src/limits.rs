//! The limits that the clients of a port share: connections, and responses that they have not read.

pub(crate) mod backpressure;
pub(crate) mod fair_limit;
pub(crate) mod slots;
