//! `etcd gateway start` in front of a cluster.

use etcd_client::{GetOptions, PutOptions};
use etcd_it::{Scratch, Server, cluster, is_go_3_4, runtime, start};
use etcd_testkit::{DnsServer, Signal, Zone};

use super::Proxy;
use crate::load::connect;

fn gateway(more: &[String]) -> Proxy {
    Proxy::start("gateway", more, "ready to proxy client requests")
}

#[test]
fn requests_reach_the_members_that_are_left() {
    let mut cluster = start(cluster(3));
    let endpoints = format!("--endpoints={}", cluster.client_urls().join(","));
    let mut gateway = gateway(&[endpoints, "--retry-delay=100ms".to_owned()]);
    let runtime = runtime();
    runtime.block_on(async {
        let mut client = connect(&gateway.url()).await;
        let lease = client.lease_grant(60, None).await.unwrap().id();
        let mut watch = client.watch("key", None).await.unwrap();
        assert!(watch.message().await.unwrap().unwrap().created());
        client.put("key", "1", Some(PutOptions::new().with_lease(lease))).await.unwrap();
        assert_eq!(watch.message().await.unwrap().unwrap().events().len(), 1);
        client.lease_revoke(lease).await.unwrap();
        assert!(client.get("key", None).await.unwrap().kvs().is_empty());
    });

    cluster.kill(1).unwrap();
    cluster.wait_for_leader().unwrap();
    runtime.block_on(async {
        // Each connection is for the next member.
        for _ in 0..3 {
            let mut client = connect(&gateway.url()).await;
            client.get("key", Some(GetOptions::new().with_serializable())).await.unwrap();
        }
    });
    gateway.server.wait_for_output("deactivated endpoint");
    cluster.start(1).unwrap();
    gateway.server.wait_for_output("\"activated\"");
}

#[test]
fn endpoints_from_dns() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: a gateway with DNS discovery: 3.4 has no flag for a name server");
        return;
    }
    let cluster = start(cluster(1));
    let port = cluster.member(0).spec().client_port;
    let zone = Zone::new("example.com").service("etcd-client-foo", "localhost", port);
    let server = DnsServer::start(&zone).unwrap();
    let mut flags = vec![
        "--discovery-srv=example.com".to_owned(),
        "--discovery-srv-name=foo".to_owned(),
        format!("--discovery-srv-nameserver={}", server.address()),
        "--endpoints=127.0.0.1:1".to_owned(),
        "--insecure-discovery".to_owned(),
    ];
    let found = gateway(&flags);
    runtime().block_on(async {
        connect(&found.url()).await.put("key", "value", None).await.unwrap();
    });

    flags.pop();
    let mut secure = gateway(&flags);
    secure.server.wait_for_output("no discovered endpoint is secure; using --endpoints");
    secure.server.wait_for_output("[\\\"127.0.0.1:1\\\"]");
    secure.server.signal(Signal::TERM);
    assert_eq!(secure.server.wait().code, Some(0));
}

#[test]
fn invalid_flags() {
    let scratch = Scratch::new();
    for (flags, expected) in [
        (
            &["--endpoints=127.0.0.1:1", "--listen-addr=127.0.0.1:1"][..],
            "should not resolve to the gateway listen addr",
        ),
        (&["--endpoints=infra0"], "error parsing endpoint \"infra0\""),
        (&["--listen-addr=x"], "failed to validate listen address: x"),
        (&["--fast"], "unknown flag: --fast"),
    ] {
        let ended = Server::start(&scratch, ["gateway", "start"].iter().chain(flags)).wait();
        let output = ended.stdout + &ended.stderr;
        assert!(output.contains(expected), "{flags:?}: {output}");
        assert_eq!(ended.code, Some(1), "{flags:?}");
    }
}
