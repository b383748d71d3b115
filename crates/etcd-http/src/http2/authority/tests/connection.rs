//! The layer around the filter: buffer sizes, the end of the stream, and writes.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

use super::super::AuthorityRewriter;
use super::{CORRECTED, DATA, END_HEADERS, HEADERS, LIMIT, OLD, connection, frame};
use crate::layer::Layered;

fn call(block: &[u8]) -> Vec<u8> {
    connection(&[frame(HEADERS, END_HEADERS, block), frame(DATA, 0, &[7; 3000])])
}

#[tokio::test]
async fn reads_give_the_corrected_connection() {
    for (room, pipe) in [(1, 4096), (7, 5), (4096, 1), (16 << 10, 4096)] {
        for block in [OLD, CORRECTED] {
            let (mut client, server) = duplex(pipe);
            let sender = tokio::spawn(async move { client.write_all(&call(block)).await });
            let mut server = Layered::new(server, AuthorityRewriter::new(LIMIT));
            let (mut read, mut buffer) = (Vec::<u8>::new(), vec![0; room]);
            loop {
                let count = server.read(&mut buffer).await.expect("a pipe");
                read.extend(&buffer[..count]);
                if count == 0 {
                    break;
                }
            }
            assert!(read == call(CORRECTED), "buffer of {room} bytes, pipe of {pipe} bytes");
            assert!(server.layer().is_done());
            sender.await.expect("no panic").expect("a pipe");
        }
    }
}

#[tokio::test]
async fn a_read_into_a_full_buffer_is_not_the_end() {
    let (mut client, server) = duplex(4096);
    client.write_all(&call(OLD)).await.expect("a pipe");
    drop(client);
    let mut server = Layered::new(server, AuthorityRewriter::new(LIMIT));
    assert_eq!(server.read(&mut []).await.expect("a pipe"), 0);
    let mut read = Vec::new();
    server.read_to_end(&mut read).await.expect("a pipe");
    assert!(read == call(CORRECTED));
}

#[tokio::test]
async fn an_incomplete_block_is_passed_on_at_the_end() {
    let (mut client, server) = duplex(4096);
    let begun = &call(OLD)[..60];
    client.write_all(begun).await.expect("a pipe");
    drop(client);
    let mut read = Vec::new();
    Layered::new(server, AuthorityRewriter::new(LIMIT)).read_to_end(&mut read).await.expect("a pipe");
    assert_eq!(read, begun);
}

#[tokio::test]
async fn the_connection_fails_if_the_tables_cannot_be_kept_consistent() {
    let (mut client, server) = duplex(4096);
    client.write_all(&[call(OLD), frame(HEADERS, END_HEADERS, b"\x41")].concat()).await.expect("a pipe");
    let mut read = Vec::new();
    let ended = Layered::new(server, AuthorityRewriter::new(LIMIT)).read_to_end(&mut read).await;
    assert!(ended.is_err() && read == call(CORRECTED));
}

#[tokio::test]
async fn writes_are_passed_on() {
    let (mut client, server) = duplex(64);
    let mut server = Layered::new(server, AuthorityRewriter::new(LIMIT));
    server.write_all(b"settings").await.expect("a pipe");
    server.shutdown().await.expect("a pipe");
    let mut read = Vec::new();
    client.read_to_end(&mut read).await.expect("a pipe");
    assert_eq!(read, b"settings");
}
