//! Access levels of calls.

/// The access level that a call requires while authentication is enabled. The table of calls contains one for each
/// call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// None. Such a call is part of a login, or returns no confidential data.
    Open,
    /// Any user.
    User,
    /// The role `root`.
    Admin,
    /// It depends on the keys, leases or names in the request. The replica checks it.
    ByRequest,
}
