//! The order of the addresses of a name.

use std::cmp::Reverse;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

/// Sorts addresses, best first. Equally good ones keep their order.
///
/// # Source
/// RFC 6724, section 6, rules 1, 2, 5, 6 and 8; Go `net/addrselect.go`.
pub(super) fn sort(mut addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    addresses.sort_by_cached_key(|address| rank(address.ip(), source_for(*address)));
    addresses
}

/// Returns the source address that the system would use, or `None` if there is no route. No packet is sent.
fn source_for(mut address: SocketAddr) -> Option<IpAddr> {
    let any =
        if address.is_ipv4() { IpAddr::V4(Ipv4Addr::UNSPECIFIED) } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    // Some systems refuse port 0.
    address.set_port(9);
    socket.connect(address).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// Returns a key that is lower for a better address.
pub(super) fn rank(address: IpAddr, source: Option<IpAddr>) -> impl Ord {
    let differs =
        |property: fn(IpAddr) -> u8| source.is_none_or(|source| property(source) != property(address));
    (source.is_none(), differs(scope), differs(precedence), Reverse(precedence(address)), scope(address))
}

/// Returns 2 for the link, and 14 for the world.
fn scope(address: IpAddr) -> u8 {
    let is_link_local = match address {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    if is_link_local || address.is_loopback() { 2 } else { 14 }
}

/// Returns the precedence in the default policy table (section 2.1), without its deprecated prefixes. Each of
/// the other rows has its own precedence, so it also serves as the label.
fn precedence(address: IpAddr) -> u8 {
    let IpAddr::V6(ip) = address else { return 35 };
    match ip.segments() {
        _ if ip.is_loopback() => 50,
        [0x2002, ..] => 30,
        [0x2001, 0, ..] => 5,
        _ if ip.is_unique_local() => 3,
        _ => 40,
    }
}
