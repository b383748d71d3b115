//! `--grpc-keepalive-min-time`: a client that pings too often must be disconnected with a reason. Others must
//! not.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::time::{Duration, Instant};

use etcd_it::{DEADLINE, Server, foreign, server};

use crate::single_member::SingleMember;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const HEADERS: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

/// A client that writes HTTP/2 frames itself, because normal clients do not ping so often.
struct Pinger(TcpStream);

/// The reason for the end of a connection.
#[derive(Debug, PartialEq, Eq)]
struct Gone {
    code: u32,
    reason: String,
}

impl Pinger {
    fn connect(lone: &SingleMember) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", lone.spec.client_port)).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        let mut pinger = Self(stream);
        pinger.0.write_all(PREFACE).unwrap();
        pinger.send(SETTINGS, 0, 0, b"");
        pinger
    }

    fn send(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        let mut frame = (payload.len() as u32).to_be_bytes()[1..].to_vec();
        frame.extend_from_slice(&[kind, flags]);
        frame.extend_from_slice(&stream.to_be_bytes());
        frame.extend_from_slice(payload);
        self.0.write_all(&frame).unwrap();
    }

    /// Returns the type, flags and payload of the next frame.
    fn receive(&mut self) -> (u8, u8, Vec<u8>) {
        let mut head = [0; 9];
        self.0.read_exact(&mut head).unwrap();
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
        let mut payload = vec![0; length as usize];
        self.0.read_exact(&mut payload).unwrap();
        (head[3], head[4], payload)
    }

    /// Starts a watch without events, so that the connection has an open call.
    fn watch(&mut self) {
        let mut block = Vec::new();
        for (name, value) in [
            (":method", "POST"),
            (":scheme", "http"),
            (":path", "/etcdserverpb.Watch/Watch"),
            (":authority", "127.0.0.1"),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
        ] {
            block.push(0);
            for word in [name, value] {
                block.push(u8::try_from(word.len()).unwrap());
                block.extend_from_slice(word.as_bytes());
            }
        }
        self.send(HEADERS, END_HEADERS, 1, &block);
    }

    /// Sends a ping, and waits for the response.
    fn ping(&mut self) -> Result<(), Gone> {
        self.send(PING, 0, 0, b"12345678");
        loop {
            match self.receive() {
                (PING, flags, payload) if flags & ACK != 0 => {
                    assert_eq!(payload, b"12345678");
                    return Ok(());
                }
                (GOAWAY, _, payload) => return Err(gone(&payload)),
                _ => {}
            }
        }
    }

    /// Sends up to `max` pings. Returns their number and the reason if the server closes the connection.
    fn pings_until_gone(&mut self, max: usize) -> Option<(usize, Gone)> {
        (1..=max).find_map(|count| self.ping().err().map(|gone| (count, gone)))
    }
}

fn gone(payload: &[u8]) -> Gone {
    Gone {
        code: u32::from_be_bytes(payload[4..8].try_into().unwrap()),
        reason: String::from_utf8_lossy(&payload[8..]).into_owned(),
    }
}

fn too_many() -> Gone {
    Gone { code: 0xb, reason: "too_many_pings".to_owned() }
}

/// Runs the check with this server and with Debian's etcd, because the rule is that of etcd.
fn with_every_server(min_time: &str, check: impl Fn(&SingleMember)) {
    let programs = [Some(server()), foreign("etcd")];
    for program in programs.iter().flatten() {
        let lone = SingleMember::new();
        let _server = start(&lone, program, min_time);
        check(&lone);
    }
}

fn start(lone: &SingleMember, program: &Path, min_time: &str) -> Server {
    let flag = format!("--grpc-keepalive-min-time={min_time}");
    let mut server = Server::start_program(program, &lone.scratch, lone.with(&[&flag]), &[]);
    lone.wait_for_health(&mut server);
    server
}

#[test]
fn few_pings_are_allowed_without_a_call() {
    with_every_server("1ms", |lone| {
        let mut pinger = Pinger::connect(lone);
        let (count, reason) = pinger.pings_until_gone(10).expect("it is disconnected");
        // Go answers the last ping before it closes the connection.
        assert!(matches!(count, 4 | 5), "{count}");
        assert_eq!(reason, too_many());
        assert!(Pinger::connect(lone).ping().is_ok(), "a new connection must work");
    });
}

#[test]
fn pings_during_a_call_need_the_minimum_interval() {
    with_every_server("1h", |lone| {
        let mut pinger = Pinger::connect(lone);
        pinger.watch();
        let (_, reason) = pinger.pings_until_gone(10).expect("it is disconnected");
        assert_eq!(reason, too_many());
    });
}

#[test]
fn clients_with_a_correct_interval_stay_connected() {
    with_every_server("100ms", |lone| {
        let mut pinger = Pinger::connect(lone);
        pinger.watch();
        for _ in 0..8 {
            pinger.ping().unwrap();
            let acknowledged = Instant::now();
            while acknowledged.elapsed() < Duration::from_millis(150) {
                std::thread::sleep(Duration::from_millis(10)); // between two looks
            }
        }
    });
}

/// For 0, etcd does not set an interval. Then gRPC's default of five minutes is valid.
#[test]
fn zero_means_the_default_of_grpc() {
    with_every_server("0s", |lone| {
        let mut pinger = Pinger::connect(lone);
        pinger.watch();
        let (_, reason) = pinger.pings_until_gone(10).expect("it is disconnected");
        assert_eq!(reason, too_many());
    });
}
