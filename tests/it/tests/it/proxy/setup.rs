//! Flags, ports and certificates of `etcd grpc-proxy start`, and its place in the member list.

use etcd_it::{Ctl, DEADLINE, Scratch, Server, cluster, start};
use etcd_testkit::{Leaf, Signal, wait_until};

use super::Proxy;
use super::grpc::{controls, proxy};
use crate::tls::material::{self, certificates, secure_member};

#[test]
fn proxies_are_in_the_member_list() {
    let cluster = start(cluster(1));
    let register = |address: &str| {
        let address = format!("--advertise-client-url={address}");
        proxy(&cluster, &["--resolver-prefix=proxies", "--resolver-ttl=60", &address])
    };
    let (first, second) = (register("10.0.1.1:23790"), register("10.0.1.2:23790"));
    let ctl = Ctl::ours(&[first.url()]);
    let expect = |addresses: &[&str]| {
        let listed = wait_until("the registered proxies", DEADLINE, || {
            let list = ctl.json(&["member", "list"]);
            let members = list["members"].as_array().unwrap().iter();
            let urls: Vec<_> = members.map(|member| member["clientURLs"][0].as_str().unwrap()).collect();
            if urls == addresses { Ok(()) } else { Err(format!("{urls:?}")) }
        });
        listed.unwrap_or_else(|error| panic!("{error}"));
    };
    expect(&["10.0.1.1:23790", "10.0.1.2:23790"]);
    let records = Ctl::ours(&cluster.client_urls()).ok(&["get", "proxies/", "--prefix"]);
    assert!(
        records.starts_with("proxies/10.0.1.1:23790\n{\"Op\":0,\"Addr\":\"10.0.1.1:23790\","),
        "{records}"
    );
    second.server.signal(Signal::TERM);
    assert_eq!(second.server.wait().code, Some(0));
    expect(&["10.0.1.1:23790"]);

    let members = proxy(&cluster, &["--advertise-client-url="]);
    let list = Ctl::ours(&[members.url()]).ok(&["member", "list"]);
    assert!(list.contains(&cluster.client_urls()[0]), "without an address, the members are listed: {list}");
}

/// Source: etcd 3.7.1 `tests/e2e/etcd_grpcproxy_test.go` waits for the address of a new member in the log.
#[test]
fn new_endpoints_are_logged() {
    let cluster = start(cluster(2));
    let urls = cluster.client_urls();
    let flags = [format!("--endpoints={}", urls[0]), "--endpoints-auto-sync-interval=100ms".to_owned()];
    let mut proxy = Proxy::start("grpc-proxy", &flags, "started gRPC proxy");
    proxy.server.wait_for_output(urls[1].trim_start_matches("http://"));
}

#[test]
fn both_sides_can_use_tls() {
    let (lone, issued) = secure_member();
    let _server = material::start(&lone, &[]);
    let files = certificates(&lone.spec).clone();
    // Without a common name, the proxy has no user.
    let own = issued.client("proxy", &Leaf { common_name: "", ..Leaf::default() });
    let flag = |name: &str, path: &std::path::Path| format!("--{name}={}", path.display());
    let mut flags = vec![
        format!("--endpoints={}", lone.spec.client_url()),
        flag("cacert", &files.client_ca),
        flag("cert", &own.cert),
        flag("key", &own.key),
        flag("cert-file", &files.client.cert),
        flag("key-file", &files.client.key),
    ];
    let proxy = Proxy::start("grpc-proxy", &flags, "started gRPC proxy");
    for ctl in controls(&[proxy.url().replace("http:", "https:")]) {
        let trust = flag("cacert", &files.client_ca);
        assert_eq!(ctl.ok(&[&trust, "put", "key", "1"]), "OK\n");
    }
    // The members would use this name as the user of every client.
    flags.extend([flag("cert", &files.user.cert), flag("key", &files.user.key)]);
    let ended =
        Server::start(&Scratch::new(), ["grpc-proxy", "start"].map(str::to_owned).into_iter().chain(flags))
            .wait();
    assert!(ended.stderr.contains("cert has non empty Common Name (root)"), "{}", ended.stderr);
}

#[test]
fn pages() {
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &[]);
    for path in ["/health", "/proxy/health"] {
        assert_eq!(proxy.page(path), "{\"health\":\"true\",\"reason\":\"\"}");
    }
    assert!(proxy.page("/metrics").contains("etcd_server_has_leader 1"));
    assert!(proxy.page("/proxy/metrics").contains("etcd_grpc_proxy_cache_keys_total"));
    assert!(ureq::get(format!("{}/debug/pprof/", proxy.url())).call().is_err(), "it is off by default");
}

#[test]
fn profiles() {
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &["--enable-pprof"]);
    assert!(proxy.page("/debug/pprof/").contains("/debug/pprof/"));
    assert!(proxy.page("/debug/pprof/cmdline").contains("--enable-pprof"));
    let profile = |name: &str| ureq::get(format!("{}/debug/pprof/{name}", proxy.url())).call();
    let content = profile("profile?seconds=1").unwrap().body_mut().read_to_vec().unwrap();
    assert!(content.starts_with(&[0x1f, 0x8b]), "it is a compressed file");
    assert!(matches!(profile("heap"), Err(ureq::Error::StatusCode(501))), "this build has none");
}

#[test]
fn invalid_flags() {
    let scratch = Scratch::new();
    for (flags, expected) in [
        (&["--resolver-prefix=a"][..], "invalid resolver-ttl 0"),
        (&["--resolver-ttl=1"], "invalid resolver-prefix \"\""),
        (&["--cert-file=a"], "KeyFile and CertFile must both be present"),
        (&["--tls-min-version=TLS1.1"], "tls-min-version is invalid: unexpected TLS version \"TLS1.1\""),
        (&["--fast"], "unknown flag: --fast"),
    ] {
        let ended = Server::start(&scratch, ["grpc-proxy", "start"].iter().chain(flags)).wait();
        let output = ended.stdout + &ended.stderr;
        assert!(output.contains(expected), "{flags:?}: {output}");
        assert_eq!(ended.code, Some(1), "{flags:?}");
    }
}
