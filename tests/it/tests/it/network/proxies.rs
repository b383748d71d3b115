//! `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`.

use std::io::{BufRead as _, BufReader, Write as _, copy};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use etcd_it::DEADLINE;
use etcd_testkit::wait_until;

use super::host::{Host, wait_for_etcdctl, wait_for_write};

const PROXY: &str = "http://user:secret@127.0.0.1:3128";

/// The first lines of the requests that a proxy has received.
#[derive(Default, Clone)]
struct Requests(Arc<Mutex<Vec<String>>>);

impl Requests {
    fn count(&self, start: &str) -> usize {
        self.0.lock().unwrap().iter().filter(|line| line.starts_with(start)).count()
    }
}

/// Starts the proxy. Only it knows the host `far.test`, which is this host. It denies all other hosts.
fn start_proxy() -> Requests {
    let (listener, requests) = (TcpListener::bind("127.0.0.1:3128").unwrap(), Requests::default());
    let seen = requests.clone();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let seen = seen.clone();
            thread::spawn(move || pass(client, &seen));
        }
    });
    requests
}

fn pass(mut client: TcpStream, seen: &Requests) -> Option<()> {
    let mut reader = BufReader::new(client.try_clone().ok()?);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        reader.read_line(&mut head).ok().filter(|length| *length > 0)?;
    }
    let line = head.lines().next()?;
    seen.0.lock().unwrap().push(line.to_owned());
    let target = line.split_once("far.test:").filter(|_| head.contains("Basic dXNlcjpzZWNyZXQ="));
    let Some((_, rest)) = target else {
        return client.write_all(b"HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n").ok();
    };
    let mut server = TcpStream::connect(format!("127.0.0.1:{}", rest.split(['/', ' ']).next()?)).ok()?;
    if line.starts_with("CONNECT") {
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").ok()?;
    } else {
        server.write_all(head.as_bytes()).ok()?;
    }
    let mut to_server = server.try_clone().ok()?;
    thread::spawn(move || (copy(&mut reader, &mut to_server), to_server.shutdown(Shutdown::Both)));
    let _ended = copy(&mut server, &mut client);
    client.shutdown(Shutdown::Both).ok()
}

#[test]
fn members_without_tls_send_their_requests_to_http_proxy() {
    let Some(host) = Host::enter() else { return };
    let requests = start_proxy();
    let members = host.pair(["http://far.test:2380", "http://far.test:2381"], "", &[("http_proxy", PROXY)]);
    wait_for_write(":4000", &members);
    assert!(requests.count("GET http://far.test:2381/raft/stream/") > 0);
    assert_eq!(requests.count("CONNECT"), 0);
    assert!(!members[0].output().contains("secret"));
}

#[test]
fn members_with_tls_and_grpc_clients_use_tunnels_of_https_proxy() {
    let Some(host) = Host::enter() else { return };
    let requests = start_proxy();
    host.run("ip addr add 10.1.0.1/32 dev lo");
    let variables = [("HTTPS_PROXY", PROXY), ("NO_PROXY", "10.1.0.0/16")];
    let more = "--peer-auto-tls --peer-skip-client-san-verification";
    let members = host.pair(["https://10.1.0.1:2380", "https://far.test:2381"], more, &variables);
    let proxy =
        [host.etcd("grpc-proxy start --listen-addr=127.0.0.1:5000 --endpoints=far.test:4001", &variables)];
    for endpoint in ["far.test:4000", "10.1.0.1:4000"] {
        wait_for_etcdctl(&format!("--endpoints={endpoint} put a b"), &variables, &members);
    }
    wait_for_write("127.0.0.1:5000", &proxy);
    for port in [2381, 4000, 4001] {
        assert!(requests.count(&format!("CONNECT far.test:{port} ")) > 0, "{port}");
    }
    assert_eq!(requests.count("CONNECT 10."), 0);
}

/// etcd 3.7.1 takes the status 403 for the response of a member, and stops as if it had been removed.
#[test]
fn a_proxy_that_denies_requests_does_not_stop_a_member() {
    let Some(host) = Host::enter() else { return };
    let requests = start_proxy();
    let cluster = "--initial-cluster=m0=http://127.0.0.1:2380,m1=http://denied.test:2381";
    let mut member = host.member(0, "http://127.0.0.1:2380", cluster, &[("HTTP_PROXY", PROXY)]);
    let denied = wait_until("several rounds of denied requests", DEADLINE, || {
        let count = requests.count("GET http://denied.test:2381/raft/stream/");
        if count >= 20 || !member.is_running() { Ok(()) } else { Err(format!("{count} so far")) }
    });
    assert!(denied.is_ok() && member.is_running(), "{denied:?}\n{}", member.output());
}
