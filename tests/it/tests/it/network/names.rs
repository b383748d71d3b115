//! Name servers that are silent, addresses that are dead, and names that appear late.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};

use etcd_testkit::{DnsServer, Zone};

use super::host::{Host, wait_for_etcdctl, wait_for_write};

const READY: &str = "ready to serve client requests";

fn serve(zone: &Zone) -> DnsServer {
    let address = "127.0.0.53:53";
    DnsServer::start_on(zone, UdpSocket::bind(address).unwrap(), TcpListener::bind(address).unwrap()).unwrap()
}

/// With etcd 3.7.1, no write succeeds here: its time limits end first.
#[test]
fn a_silent_name_server_and_a_dead_address_are_skipped() {
    let Some(host) = Host::enter() else { return };
    let _silent = UdpSocket::bind("127.0.0.52:53").unwrap();
    host.write(
        "resolv.conf",
        "nameserver 127.0.0.52\nnameserver 127.0.0.53\nsearch my_net.test\noptions timeout:20\n",
    );
    // Packets for 10.9.0.1 go to an interface that does not have this address, and get no response.
    host.run("ip link add name void0 type veth peer name void1; ip link set void0 up arp off; ip link set void1 up");
    host.run("ip addr add 10.9.0.254/24 dev void0; ip addr add 10.1.0.1/32 dev lo");
    let zone = Zone::new("my_net.test").address("kv_0.my_net.test", Ipv4Addr::new(10, 9, 0, 1));
    let _dns = serve(&zone.address("kv_0.my_net.test", Ipv4Addr::new(10, 1, 0, 1)));
    let members = host.pair(["http://kv_0:2380", "http://kv_0.my_net.test.:2381"], "", &[]);
    wait_for_write("kv_0:4000", &members);
}

/// etcd 3.7.1 does not wait, and ends with an error.
#[test]
fn a_start_waits_for_records_names_and_members_and_says_so() {
    let Some(host) = Host::enter() else { return };
    host.write("resolv.conf", "nameserver 127.0.0.53\noptions timeout:1 attempts:1\n");
    let mut first = host.member(0, "http://kv0.my_net.test:2380", "--discovery-srv=my_net.test", &[]);
    let mut gateway =
        host.etcd("gateway start --listen-addr=127.0.0.1:5000 --endpoints=kv0.my_net.test:4000", &[]);
    first.wait_for_output("waiting for the DNS records of the cluster");
    gateway.wait_for_output("waiting for a name to resolve");
    let zone = Zone::new("my_net.test").address("kv0.my_net.test", Ipv4Addr::LOCALHOST);
    let dns = serve(&zone.service("etcd-server", "kv0.my_net.test", 2380));
    first.wait_for_output(READY);
    wait_for_write("127.0.0.1:5000", &[gateway]);

    drop(dns);
    wait_for_etcdctl("--endpoints=:4000 member add m1 --learner --peer-urls=http://127.0.0.1:2381", &[], &[]);
    let join = "--initial-cluster-state=existing --initial-cluster=m0=http://kv0.my_net.test:2380,m1=http://127.0.0.1:2381";
    let mut second = host.member(1, "http://127.0.0.1:2381", join, &[]);
    second.wait_for_output("waiting for a member of the running cluster");
    assert!(second.output().contains("lookup kv0.my_net.test"), "{}", second.output());
    host.write("hosts", "127.0.0.1 kv0.my_net.test\n");
    second.wait_for_output(READY);
}
