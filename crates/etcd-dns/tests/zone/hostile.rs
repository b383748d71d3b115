//! Name servers that give wrong answers, or none.

use std::time::Duration;

use etcd_dns::{DnsError, find_members};
use etcd_net::Resolver;
use tokio::net::UdpSocket;

use crate::options;

/// Starts a name server that answers each packet with the result of `answer`.
async fn server(answer: impl Fn(&[u8]) -> Option<Vec<u8>> + Send + 'static) -> Resolver {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address = socket.local_addr().unwrap();
    tokio::spawn(async move {
        let mut packet = [0; 1500];
        while let Ok((length, from)) = socket.recv_from(&mut packet).await {
            if let Some(answer) = answer(&packet[..length]) {
                let _sent = socket.send_to(&answer, from).await;
            }
        }
    });
    Resolver::at(&address.to_string()).await.unwrap()
}

async fn error_of(resolver: &Resolver) -> DnsError {
    find_members(&options("infra0", "http://127.0.1.10:2380"), resolver).await.unwrap_err()
}

/// Returns the request as an answer with this response code.
fn with_code(packet: &[u8], code: u8) -> Vec<u8> {
    let mut answer = packet.to_vec();
    answer[2] |= 0x80;
    answer[3] = 0x80 | code;
    answer
}

#[tokio::test]
async fn servers_that_return_errors() {
    let resolver = server(|packet| Some(with_code(packet, 2))).await;
    let error = error_of(&resolver).await.to_string();
    assert!(error.contains("server misbehaving"), "{error}");
    let resolver = server(|packet| Some(with_code(packet, 5))).await;
    let error = error_of(&resolver).await.to_string();
    assert!(error.contains("server misbehaving"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn servers_that_do_not_answer_or_send_garbage() {
    for answer in [None, Some(vec![0xff; 600]), Some(Vec::new())] {
        let error = error_of(&server(move |_| answer.clone()).await).await.to_string();
        assert!(error.ends_with("i/o timeout"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_search_is_repeated_until_its_limit() {
    let resolver = server(|packet| Some(with_code(packet, 3))).await;
    let mut options = options("infra0", "http://127.0.1.10:2380");
    options.limit = Duration::from_secs(300);
    let begin = tokio::time::Instant::now();
    let error = find_members(&options, &resolver).await.unwrap_err();
    assert!(matches!(error, DnsError::NothingFound { .. }), "{error:?}");
    assert!((299..=360).contains(&begin.elapsed().as_secs()), "{:?}", begin.elapsed());
}

/// The UDP answer is truncated, and the server does not listen on TCP.
#[tokio::test]
async fn truncated_answers_without_tcp() {
    let resolver = server(|packet| {
        let mut answer = with_code(packet, 0);
        answer[2] |= 0x02;
        Some(answer)
    })
    .await;
    let error = error_of(&resolver).await;
    assert!(matches!(error, DnsError::NothingFound { .. } | DnsError::Timeout { .. }), "{error:?}");
}

#[tokio::test]
async fn invalid_server_addresses() {
    for text in ["", "127.0.0.1", "nohost.invalid:53", "127.0.0.1:dns?"] {
        assert!(Resolver::at(text).await.is_err(), "{text}");
    }
}
