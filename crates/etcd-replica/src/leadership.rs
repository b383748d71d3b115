//! Shortens the first election of a member, and transfers the leadership before a member stops.

pub(crate) mod fast_forward;
pub(crate) mod transfer;
