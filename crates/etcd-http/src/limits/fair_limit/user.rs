//! The users that share a limit.

use std::net::IpAddr;
use std::sync::Arc;

/// A user, or the network of clients without a user. All clients without a user and without an address count as one.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum User {
    /// A user with this name.
    Named(Arc<str>),
    /// The [`network`] of clients without a user.
    At(Option<IpAddr>),
}

impl From<Option<IpAddr>> for User {
    fn from(address: Option<IpAddr>) -> Self {
        Self::At(address.map(network))
    }
}

/// Returns the network of an address. A host can choose its address within a network, so limits count
/// networks. It is the whole address for IPv4, and the first 64 bits for IPv6.
pub fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => IpAddr::V6((address.to_bits() >> 64 << 64).into()),
        address => address,
    }
}
