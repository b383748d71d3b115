//! The file `/etc/hosts`.

use std::net::{IpAddr, SocketAddr};

use crate::address::literal;

/// Returns the addresses of all lines that have the name, with port 0. Case and a final dot do not matter.
pub(super) fn find(hosts: &str, name: &str) -> Vec<SocketAddr> {
    let address = |line: &str| {
        let mut words = line.split('#').next()?.split_whitespace();
        let address = words.next()?;
        words.find(|known| is_same(known, name))?;
        literal(address, 0)?.ok()
    };
    hosts.lines().filter_map(address).collect()
}

/// Returns the names in all lines of the address, without final dots.
pub(super) fn names(hosts: &str, ip: IpAddr) -> Vec<String> {
    let lines = hosts.lines().filter_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        (literal(words.next()?, 0)?.ok()?.ip() == ip).then_some(words)
    });
    lines.flatten().map(|name| name.trim_end_matches('.').to_owned()).collect()
}

pub(super) fn is_localhost(name: &str) -> bool {
    is_same(name, "localhost")
}

fn is_same(a: &str, b: &str) -> bool {
    a.trim_end_matches('.').eq_ignore_ascii_case(b.trim_end_matches('.'))
}
