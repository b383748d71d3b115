use super::{PeerUrl, UrlError, UrlPicker};

#[test]
fn urls_are_parsed() {
    for (text, host, port, tls) in [
        ("http://10.0.0.1:2380", "10.0.0.1", 2380, false),
        ("http://infra-0.example.com:2380/", "infra-0.example.com", 2380, false),
        ("https://[::1]:12380", "::1", 12380, true),
        ("http://[fe80::1%25eth0]:2380", "fe80::1%eth0", 2380, false),
    ] {
        let url = PeerUrl::parse(text).unwrap();
        assert_eq!((url.address.host(), url.address.port(), url.tls), (host, port, tls), "{text}");
        assert_eq!(url.as_str(), text.trim_end_matches('/'));
    }
}

#[test]
fn unix_sockets_have_a_path_and_a_name_for_their_certificate() {
    for (text, path, host, tls) in [
        ("unix:///run/etcd/peer.sock", "/run/etcd/peer.sock", "localhost", false),
        ("unixs://infra0:1", "infra0:1", "infra0", true),
    ] {
        let url = PeerUrl::parse(text).unwrap();
        assert_eq!((url.socket, url.address.host(), url.tls), (Some(path.into()), host, tls), "{text}");
    }
}

#[test]
fn invalid_peer_urls_are_rejected() {
    for text in [
        "",
        "10.0.0.1:2380",
        "http://10.0.0.1",
        "http://:2380",
        "http://a:b:1",
        "ftp://10.0.0.1:21",
        "unix://",
        "http://user@host:2380",
        "http://host:99999",
        "http://ho st:1",
    ] {
        assert_eq!(PeerUrl::parse(text), Err(UrlError::Form { text: text.to_owned() }), "{text}");
    }
    assert_eq!(PeerUrl::parse_all(&[]), Err(UrlError::None));
}

#[test]
fn the_next_url_is_picked_after_a_failure_of_the_current_one() {
    let url = |n: u16| PeerUrl::parse(&format!("http://h:{n}")).unwrap();
    let picker = UrlPicker::new(vec![url(1), url(2)]);
    assert_eq!(picker.pick(), url(1));
    picker.unreachable(&url(2));
    assert_eq!(picker.pick(), url(1), "a failure of another URL changes nothing");
    picker.unreachable(&url(1));
    assert_eq!(picker.pick(), url(2));
    picker.unreachable(&url(2));
    assert_eq!(picker.pick(), url(1), "starts again at the first one");
    picker.unreachable(&url(1));
    picker.update(vec![url(3)]);
    assert_eq!(picker.pick(), url(3));
    picker.unreachable(&url(3));
    assert_eq!(picker.pick(), url(3), "there is no other");
    assert_eq!(picker.all(), ["http://h:3"]);
}
