//! The rules of Go 1.26's `httpproxy` and of grpc-go 1.81.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

use super::{Proxies, Proxy};
use crate::Address;

fn proxies(variables: &[(&str, &str)]) -> Proxies {
    Proxies::new(|name| {
        variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
    })
}

/// Returns the proxies for plain HTTP, HTTPS and gRPC.
fn selected(variables: &[(&str, &str)]) -> [String; 3] {
    let (proxies, target) = (proxies(variables), Address::new("infra0", 2380));
    [proxies.for_http(&target, false), proxies.for_http(&target, true), proxies.for_grpc(&target)]
        .map(|proxy| proxy.map(|proxy| format!("{proxy:?}")).unwrap_or_default())
}

#[test]
fn each_protocol_has_its_variable() {
    assert_eq!(selected(&[("HTTP_PROXY", "p:1"), ("ALL_PROXY", "q:1")]), ["Http p:1", "", ""]);
    assert_eq!(selected(&[("HTTPS_PROXY", "http://u:secret@p/")]), ["", "Http p:80", "Http p:443"]);
    assert_eq!(selected(&[("https_proxy", "https://[::1]:2")]), ["", "Https [::1]:2", "Http [::1]:2"]);
    assert_eq!(selected(&[("HTTP_PROXY", "socks5://p"), ("http_proxy", "q")])[0], "Socks5 p:1080");
    assert_eq!(selected(&[("HTTP_PROXY", ""), ("http_proxy", "q")])[0], "Http q:80");
    assert_eq!(selected(&[("HTTP_PROXY", "http://[::1")])[0], "");
}

#[test]
fn no_proxy_has_names_addresses_networks_and_ports() {
    for (list, direct, proxied) in [
        ("", "localhost:1 127.0.0.2:1 [::1]:1 :1", "infra0:1 10.0.0.1:1"),
        ("a, *", "infra0:1 10.0.0.1:1", ""),
        ("Example.com", "example.com:1 a.b.EXAMPLE.com:1", "myexample.com:1 example.com.:1"),
        (".example.com,*.test", "a.example.com:1 a.test:1", "example.com:1 test:1"),
        ("infra0:2380,:1,", "infra0:2380", "infra0:2379 infra1:1"),
        ("10.0.0.0/8,fd00::/8", "10.1.2.3:1 [fd00::1]:1", "11.0.0.1:1 infra0:1"),
        ("10.0.0.1:1,fd00::1,[fd00::2]:2", "10.0.0.1:1 [fd00::1]:9 [fd00::2]:2", "10.0.0.1:2 [fd00::2]:1"),
        ("0.1,10.*", "", "10.0.0.1:1"),
    ] {
        let proxies = proxies(&[("HTTPS_PROXY", "p:1"), ("no_proxy", list)]);
        for (targets, has_proxy) in [(direct, false), (proxied, true)] {
            for target in targets.split_whitespace() {
                assert_eq!(
                    proxies.for_grpc(&target.parse().unwrap()).is_some(),
                    has_proxy,
                    "{list}: {target}"
                );
            }
        }
    }
}

/// Plays a proxy that reads and answers these messages. Returns the bytes that come through the tunnel.
async fn through(url: &str, dialogue: &[(&[u8], &[u8])]) -> Result<String, String> {
    let (near, mut far) = duplex(64 << 10);
    let proxy = async move {
        for (expected, answer) in dialogue {
            let mut request = vec![0; expected.len()];
            far.read_exact(&mut request).await.unwrap();
            assert_eq!(request.escape_ascii().to_string(), expected.escape_ascii().to_string());
            far.write_all(answer).await.unwrap();
        }
    };
    let client = async {
        let opened = Proxy::parse(url, None).unwrap().tunnel(near, &Address::new("infra0", 2379)).await;
        let mut text = String::new();
        opened.map_err(|error| error.to_string())?.read_to_string(&mut text).await.unwrap();
        Ok(text)
    };
    tokio::join!(client, proxy).0
}

#[tokio::test]
async fn connect_sends_the_credentials_and_keeps_the_first_bytes_of_the_server() {
    let request =
        b"CONNECT infra0:2379 HTTP/1.1\r\nHost: infra0:2379\r\nProxy-Authorization: Basic dTpwQHc=\r\n\r\n";
    let url = "http://u:p%40w@p:1";
    let opened =
        through(url, &[(request, b"HTTP/1.0 200 Connection established\r\nVia: p\r\n\r\nhello")]).await;
    assert_eq!(opened.unwrap(), "hello");
    let refused = through(url, &[(request, b"HTTP/1.1 403 Forbidden\r\n\r\n")]).await;
    assert_eq!(
        refused.unwrap_err(),
        r#"proxyconnect tcp p:1: the response to CONNECT is "HTTP/1.1 403 Forbidden""#
    );
    let endless = through(url, &[(request, &vec![b'x'; 20 << 10])]).await;
    assert_eq!(endless.unwrap_err(), "proxyconnect tcp p:1: the response to CONNECT is too long");
}

/// RFC 1928 and RFC 1929.
#[tokio::test]
async fn socks_sends_the_credentials_and_the_name() {
    let dialogue: [(&[u8], &[u8]); 3] = [
        (b"\x05\x01\x02", b"\x05\x02"),
        (b"\x01\x01u\x01p", b"\x01\x00"),
        (b"\x05\x01\x00\x03\x06infra0\x09\x4b", b"\x05\x00\x00\x01\0\0\0\0\0\0"),
    ];
    assert_eq!(through("socks5://u:p@p", &dialogue).await.unwrap(), "");
}
