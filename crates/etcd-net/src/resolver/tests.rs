//! The rules of Go 1.26's own resolver (`net/dnsclient_unix.go`), with name servers on loopback.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hickory_resolver::proto::op::{Message, ResponseCode};
use hickory_resolver::proto::rr::rdata::{A, AAAA, CNAME, PTR};
use hickory_resolver::proto::rr::{Name, RData, Record, RecordType};
use tempfile::TempDir;
use tokio::net::UdpSocket;
use tokio::time::Instant;

use super::config::{Config, Source};
use super::{Resolver, order};
use crate::Address;

/// The reaction of a server to a query.
#[derive(Clone, Copy)]
enum Reply {
    Ip(&'static str),
    /// This address for A, and no response for AAAA.
    OnlyA(&'static str),
    /// A response with another id, and then this address behind an alias.
    ForgedThenAlias(&'static str),
    Names(&'static [&'static str]),
    Code(ResponseCode),
    Silent,
}

struct Server {
    address: SocketAddr,
    /// The names of the queries for A records.
    asked: Arc<Mutex<Vec<String>>>,
}

/// Starts a server. Names that are not in `zone` get the reply `other`.
async fn server(zone: &'static [(&str, Reply)], other: Reply) -> Server {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let server = Server { address: socket.local_addr().unwrap(), asked: Arc::default() };
    let asked = Arc::clone(&server.asked);
    tokio::spawn(async move {
        let mut packet = vec![0; 1500];
        while let Ok((length, from)) = socket.recv_from(&mut packet).await {
            let request = Message::from_vec(&packet[..length]).unwrap();
            let name = request.queries[0].name().to_ascii();
            let reply = zone.iter().find(|(known, _)| *known == name).map_or(other, |(_, reply)| *reply);
            if request.queries[0].query_type() == RecordType::A {
                asked.lock().unwrap().push(name);
            }
            for answer in answers(request, reply) {
                socket.send_to(&answer.to_vec().unwrap(), from).await.unwrap();
            }
        }
    });
    server
}

fn answers(request: Message, reply: Reply) -> Vec<Message> {
    let (name, kind) = (request.queries[0].name().clone(), request.queries[0].query_type());
    let mut answer = request.into_response();
    answer.metadata.recursion_available = true;
    let with = |mut answer: Message, name: &Name, ip: &str| {
        let data = match ip.parse().unwrap() {
            IpAddr::V4(ip) => RData::A(A(ip)),
            IpAddr::V6(ip) => RData::AAAA(AAAA(ip)),
        };
        answer
            .answers
            .extend((data.record_type() == kind).then(|| Record::from_rdata(name.clone(), 60, data)));
        answer
    };
    match reply {
        Reply::OnlyA(_) if kind != RecordType::A => Vec::new(),
        Reply::Ip(ip) | Reply::OnlyA(ip) => vec![with(answer, &name, ip)],
        Reply::ForgedThenAlias(ip) => {
            let mut forged = with(answer.clone(), &name, "192.0.2.66");
            forged.metadata.id ^= 1;
            let target = Name::from_ascii("target.example.").unwrap();
            answer.add_answer(Record::from_rdata(name, 60, RData::CNAME(CNAME(target.clone()))));
            vec![forged, with(answer, &target, ip)]
        }
        Reply::Names(names) => {
            let data = names.iter().map(|text| RData::PTR(PTR(Name::from_ascii(text).unwrap())));
            answer.add_answers(data.map(|data| Record::from_rdata(name.clone(), 60, data)));
            vec![answer]
        }
        Reply::Code(code) => {
            answer.metadata.response_code = code;
            vec![answer]
        }
        Reply::Silent => Vec::new(),
    }
}

const UNKNOWN: Reply = Reply::Code(ResponseCode::NXDomain);
const FAILS: Reply = Reply::Code(ResponseCode::ServFail);

/// A resolver with its own directory of files.
struct Host {
    resolver: Resolver,
    directory: TempDir,
}

impl Host {
    fn new(resolv_conf: &str, servers: &[&Server]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let servers = servers.iter().map(|server| server.address).collect();
        let config = Config { servers, ..Config::parse(resolv_conf, "") };
        Self { resolver: Resolver { directory: directory.path().into(), config: Some(config) }, directory }
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.directory.path().join(file), text).unwrap();
    }

    /// Returns the sorted addresses, or the error.
    async fn find(&self, name: &str) -> String {
        match self.resolver.resolve(&Address::new(name, 1)).await {
            Ok(mut found) => {
                found.sort();
                found.iter().map(|address| address.ip().to_string()).collect::<Vec<_>>().join(" ")
            }
            Err(error) => error.to_string(),
        }
    }
}

#[tokio::test]
async fn the_search_list_follows_ndots_and_a_final_dot() {
    for (name, expected) in [
        ("a", &["a.one.test.", "a.two.test.", "a."][..]),
        ("a.b", &["a.b.one.test.", "a.b.two.test.", "a.b."]),
        ("a.b.c", &["a.b.c.", "a.b.c.one.test.", "a.b.c.two.test."]),
        ("a.", &["a."]),
        ("a b", &[]),
    ] {
        let server = server(&[], UNKNOWN).await;
        let host = Host::new("search one.test two.test.\noptions ndots:2", &[&server]);
        assert_eq!(host.find(name).await, format!("lookup {}: no such host", name.trim_end_matches('.')));
        assert_eq!(*server.asked.lock().unwrap(), expected, "{name}");
    }
}

#[tokio::test]
async fn the_search_goes_on_after_a_domain_that_fails() {
    let server = server(&[("kv_0.my_net.test.", Reply::Ip("10.0.0.1"))], FAILS).await;
    let host = Host::new("search broken.test my_net.test", &[&server]);
    assert_eq!(host.find("kv_0").await, "10.0.0.1");
    assert_eq!(host.find("other").await, "lookup other: server misbehaving (Server Failure)");
}

#[tokio::test]
async fn the_next_server_answers_long_before_the_timeout_of_a_silent_one() {
    let (silent, failing) = (server(&[], Reply::Silent).await, server(&[], FAILS).await);
    let good = server(&[], Reply::Ip("fd00::1")).await;
    let begin = Instant::now();
    assert_eq!(Host::new("options timeout:25", &[&silent, &failing, &good]).find("a.test").await, "fd00::1");
    assert!(begin.elapsed() < Duration::from_secs(20));
}

#[tokio::test]
async fn a_later_server_cannot_deny_the_name_of_an_earlier_one() {
    let (silent, denies) = (server(&[], Reply::Silent).await, server(&[], UNKNOWN).await);
    let begin = Instant::now();
    let host = Host::new("search one.test two.test\noptions timeout:2", &[&silent, &denies]);
    assert_eq!(host.find("a").await, "lookup a: no such host");
    assert!(begin.elapsed() >= Duration::from_secs(2));
}

#[tokio::test]
async fn an_address_is_found_although_queries_for_ipv6_are_dropped() {
    let server = server(&[], Reply::OnlyA("10.0.0.1")).await;
    assert_eq!(Host::new("options timeout:2", &[&server]).find("a.test").await, "10.0.0.1");
}

#[tokio::test]
async fn aliases_are_followed_and_answers_to_other_queries_are_ignored() {
    let server = server(&[], Reply::ForgedThenAlias("10.0.0.1")).await;
    assert_eq!(Host::new("options single-request", &[&server]).find("a.test").await, "10.0.0.1");
}

#[tokio::test]
async fn the_hosts_file_comes_first_and_is_read_each_time() {
    let server = server(&[], Reply::Ip("10.0.0.9")).await;
    let host = Host::new("", &[&server]);
    assert_eq!(host.find("a.test").await, "10.0.0.9");
    assert_eq!(host.find("localhost").await, "127.0.0.1 ::1");
    host.write("hosts", "10.0.0.1 b A.Test\n# 10.0.0.2 a.test\nnonsense a.test\nfd00::1\ta.test. # c\n");
    for name in ["a.test", "a.test.", "A.TEST"] {
        assert_eq!(host.find(name).await, "10.0.0.1 fd00::1");
    }
    assert_eq!(host.find("c").await, "10.0.0.9");
}

#[tokio::test]
async fn an_address_has_all_its_names() {
    const NAMES: Reply = Reply::Names(&["kv-0.front.test.", "a\\.kv.test.", "kv-0.kv.test."]);
    let server = server(&[("7.0.0.127.in-addr.arpa.", NAMES)], UNKNOWN).await;
    let host = Host::new("", &[&server]);
    host.write("hosts", "10.0.0.1 a b.\n10.0.0.2 x\n10.0.0.1 c # d\n");
    let names = async |ip: &str| host.resolver.names(ip.parse().unwrap()).await;
    assert_eq!(names("::ffff:10.0.0.1").await.unwrap(), ["a", "b", "c"]);
    assert_eq!(names("127.0.0.7").await.unwrap(), ["kv-0.front.test", "kv-0.kv.test"]);
    assert_eq!(names("fd00::1").await.unwrap_err().to_string(), "lookup fd00::1: no such host");
}

#[tokio::test]
async fn the_configuration_is_read_from_the_directory() {
    let mut host = Host::new("", &[]);
    host.resolver.config = None;
    host.write("nsswitch.conf", "hosts: files\n");
    host.write("resolv.conf", "nameserver 192.0.2.53\n");
    assert_eq!(host.resolver.config("a").await.unwrap().servers, ["192.0.2.53:53".parse().unwrap()]);
    assert_eq!(host.find("a.test").await, "lookup a.test: no such host");
}

#[test]
fn resolv_conf_has_defaults_and_limits() {
    let servers = |config: &Config| config.servers.iter().map(ToString::to_string).collect::<Vec<_>>();
    let empty = Config::parse("", "");
    assert_eq!(servers(&empty), ["127.0.0.1:53", "[::1]:53"]);
    assert_eq!((empty.ndots, empty.timeout.as_secs(), empty.attempts), (1, 5, 2));
    let text = "nameserver x\nnameserver fe80::1%7\nnameserver 10.0.0.2\nnameserver 10.0.0.3\nnameserver 10.0.0.4\n\
                domain old.test\nsearch . new.test\nunknown\noptions ndots:99 new timeout:0 attempts:0 rotate use-vc\n";
    let config = Config::parse(text, "");
    assert_eq!(servers(&config), ["[fe80::1%7]:53", "10.0.0.2:53", "10.0.0.3:53"]);
    assert_eq!(config.search, ["new.test"]);
    assert_eq!((config.ndots, config.timeout.as_secs(), config.attempts), (15, 1, 1));
    assert!(config.rotate && config.only_tcp);
}

#[test]
fn nsswitch_conf_orders_the_sources() {
    use Source::{Dns, Files};
    for (text, expected) in [
        ("", &[Files, Dns][..]),
        ("passwd: files\nhosts:  dns files # dns", &[Dns, Files]),
        ("hosts: files", &[Files]),
        ("hosts: mymachines resolve [!UNAVAIL=return] files myhostname dns", &[Files, Dns]),
        ("hosts: files resolve", &[Files, Dns]),
    ] {
        assert_eq!(Config::parse("", text).sources, expected, "{text}");
    }
}

#[test]
fn addresses_are_ordered_by_rfc_6724() {
    let rank = |(address, source): (&str, &str)| order::rank(address.parse().unwrap(), source.parse().ok());
    for (better, worse) in [
        (("2001:db8::1", "2001:db8::2"), ("10.0.0.1", "10.0.0.2")),
        (("10.0.0.1", "10.0.0.2"), ("2001:db8::1", "no route")),
        (("10.0.0.1", "10.0.0.2"), ("2001:db8::1", "fe80::1")),
        (("10.0.0.1", "10.0.0.2"), ("2001:db8::1", "fd00::2")),
        (("10.0.0.1", "10.0.0.2"), ("fd00::1", "fd00::2")),
        (("::1", "::1"), ("127.0.0.1", "127.0.0.1")),
    ] {
        assert!(rank(better) < rank(worse), "{better:?} {worse:?}");
    }
}
