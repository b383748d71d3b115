//! Wildcards, empty hosts and zones.

use super::host::{Host, wait_for_write};

#[test]
fn a_wildcard_serves_ipv6_with_zones_and_clients_without_a_host() {
    let Some(host) = Host::enter() else { return };
    host.run("ip addr add fe80::1/64 dev lo nodad; echo 1 > /proc/sys/net/ipv6/bindv6only");
    let members = host.pair(["http://[fe80::1%25lo]:2380", "http://[::1]:2381"], "", &[]);
    for endpoint in [":4000", "http://:4000", "0.0.0.0:4000", "[::1]:4001", "http://[fe80::1%25lo]:4001"] {
        wait_for_write(endpoint, &members);
    }
    let proxies = [
        host.etcd("grpc-proxy start --listen-addr=:5000 --endpoints=:4000", &[]),
        host.etcd("gateway start --listen-addr=0.0.0.0:5001 --endpoints=[::1]:4000", &[]),
    ];
    for endpoint in ["127.0.0.1:5000", "[::1]:5000", "127.0.0.1:5001", "[::1]:5001"] {
        wait_for_write(endpoint, &proxies);
    }
}
