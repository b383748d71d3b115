//! Invalid bytes on both ports.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

use etcd_it::seeded;
use rand::RngCore as _;

use crate::single_member::SingleMember;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

fn garbage() -> Vec<Vec<u8>> {
    let mut random = seeded();
    let mut noise = |length| {
        let mut bytes = vec![0; length];
        random.fill_bytes(&mut bytes);
        bytes
    };
    let text = |text: &str| text.as_bytes().to_vec();
    vec![
        Vec::new(),
        text("\0"),
        noise(17),
        noise(100_000),
        text("GET"),
        text("GET / HTTP/9.9\r\n\r\n"),
        text("GET /raft HTTP/1.1\r\nHost: x\r\nContent-Length: -1\r\n\r\n"),
        text("POST /raft HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999999999999\r\n\r\n"),
        text("POST /raft HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n"),
        [text("GET / HTTP/1.1\r\nHost: x\r\nX: "), vec![b'a'; 2_000_000]].concat(),
        // A TLS client hello that is not complete.
        vec![0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xfc, 0x03, 0x03],
        [PREFACE, &noise(500)].concat(),
        // A frame of 16 MiB; a frame of an unknown type; invalid headers; a window update of 0.
        [PREFACE, &[0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 1]].concat(),
        [PREFACE, &[0, 0, 0, 4, 0, 0, 0, 0, 0], &[0, 0, 4, 0x77, 0, 0, 0, 0, 1, 1, 2, 3, 4]].concat(),
        [PREFACE, &[0, 0, 0, 4, 0, 0, 0, 0, 0], &[0, 0, 4, 1, 5, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff]]
            .concat(),
        [PREFACE, &[0, 0, 0, 4, 0, 0, 0, 0, 0], &[0, 0, 4, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0]].concat(),
    ]
}

/// Sends the bytes, and reads the response without checking it.
fn send(port: u16, bytes: &[u8]) {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(Duration::from_millis(300))).unwrap();
    stream.set_write_timeout(Some(Duration::from_secs(5))).unwrap();
    // The server may close the connection at any time.
    let _sent = stream.write_all(bytes);
    let _closed = stream.shutdown(Shutdown::Write);
    let _response = stream.take(100_000).read_to_end(&mut Vec::new());
}

#[test]
fn invalid_bytes_on_both_ports() {
    let lone = SingleMember::new();
    let mut server = lone.start();
    // Silent connections stay open at the same time.
    let ports = [lone.spec.client_port, lone.spec.peer_port];
    let silent: Vec<_> =
        ports.iter().cycle().take(50).map(|port| TcpStream::connect(("127.0.0.1", *port)).unwrap()).collect();
    for port in ports {
        for bytes in garbage() {
            send(port, &bytes);
        }
    }
    lone.wait_for_health(&mut server);
    assert_eq!(lone.probe().members().unwrap().len(), 1, "the peer port answers");
    drop(silent);
}

#[test]
fn invalid_requests_on_the_peer_port() {
    let lone = SingleMember::new();
    let mut server = lone.start();
    let agent = ureq::Agent::config_builder()
        .http_status_as_error(false)
        .timeout_global(Some(Duration::from_secs(10)))
        .proxy(None)
        .build()
        .new_agent();
    let peer = lone.spec.peer_url();
    let cluster = lone.probe().metrics().unwrap();
    let id = cluster.server_id().unwrap_or_default().to_owned();
    for path in [
        "raft",
        "raft/snapshot",
        "raft/stream/message/1",
        "raft/stream/msgapp/zz",
        "raft/probing",
        "members/x",
        "nothing",
    ] {
        let url = format!("{peer}/{path}");
        for (cluster_id, to) in [("", ""), ("zz", "zz"), ("1", "1"), ("ffffffffffffffffffff", &*id)] {
            let post = agent
                .post(&url)
                .header("X-Etcd-Cluster-ID", cluster_id)
                .header("X-Raft-To", to)
                .header("X-Server-From", "1")
                .header("X-Server-Version", "not a version")
                .send(&[0xff_u8; 4096][..]);
            let get = agent.get(&url).header("X-Etcd-Cluster-ID", cluster_id).header("X-Raft-To", to).call();
            for (method, response) in [("POST", post), ("GET", get)] {
                // The server may close the connection instead of refusing the request.
                let Ok(response) = response else { continue };
                let status = response.status().as_u16();
                let harmless = path == "raft/probing";
                assert!(harmless || (400..500).contains(&status), "{method} {path} {cluster_id:?}: {status}");
            }
        }
    }
    lone.wait_for_health(&mut server);
}
