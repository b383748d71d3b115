//! All pages of metrics are compressed for a client that accepts gzip, as `/metrics` of etcd 3.7.1 is.

use std::io::read_to_string;

use etcd_it::{cluster, is_go_3_4, start};
use etcd_testkit::reserve_ports;
use flate2::read::GzDecoder;

use crate::proxy::grpc::proxy;

fn check(url: &str) {
    for (accepted, is_compressed) in [("identity", false), ("gzip", true)] {
        let (head, mut body) =
            ureq::get(url).header("accept-encoding", accepted).call().unwrap().into_parts();
        let encoding = head.headers.get("content-encoding").map(|encoding| encoding.to_str().unwrap());
        assert_eq!(encoding, is_compressed.then_some("gzip"), "{url}, {accepted}");
        assert!(head.headers["content-type"].to_str().unwrap().starts_with("text/plain"));
        let sent = body.read_to_vec().unwrap();
        let page =
            if is_compressed { read_to_string(GzDecoder::new(&*sent)) } else { read_to_string(&*sent) };
        let page = page.unwrap();
        assert!(page.contains("\nprocess_open_fds "), "{url}: {page}");
        assert_eq!(
            sent.len() < page.len() / 2,
            is_compressed,
            "{url}: {} of {} bytes",
            sent.len(),
            page.len()
        );
    }
}

#[test]
fn metrics_are_compressed_on_all_ports_of_a_member_and_of_the_proxy() {
    if is_go_3_4() {
        return;
    }
    let ports = reserve_ports(2).unwrap();
    let [of_member, of_proxy] = [0, 1].map(|port| format!("http://127.0.0.1:{}", ports[port].get()));
    let cluster = start(cluster(1).argument(format!("--listen-metrics-urls={of_member}")));
    let proxy = proxy(&cluster, &[&format!("--metrics-addr={of_proxy}")]);
    for url in [&cluster.client_urls()[0], &of_member, &proxy.url(), &of_proxy] {
        check(&format!("{url}/metrics"));
    }
    for url in [proxy.url(), of_proxy] {
        check(&format!("{url}/proxy/metrics"));
    }
}
