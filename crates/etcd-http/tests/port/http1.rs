//! HTTP/1.1 requests that Go's server rejects.

use etcd_http::Options;

use crate::client::ask;
use crate::port::Port;

#[tokio::test]
async fn a_request_must_have_one_host() {
    for options in [Options::default(), Options { http2: None, ..Options::default() }] {
        let port = Port::open(options).await;
        let response = ask(port.address, "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").await;
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
        for (hosts, text) in [
            ("Host: a\r\nHost: b\r\n", "400 Bad Request"),
            ("Host: a b\r\n", "400 Bad Request: malformed Host header"),
            ("", "400 Bad Request: missing required Host header"),
        ] {
            // The connection is closed, although the client wants to keep it.
            let response = ask(port.address, &format!("GET / HTTP/1.1\r\n{hosts}\r\n")).await;
            assert!(response.starts_with("HTTP/1.1 400"), "{hosts}: {response}");
            assert!(response.ends_with(&format!("\r\n\r\n{text}")), "{hosts}: {response}");
        }
    }
}
