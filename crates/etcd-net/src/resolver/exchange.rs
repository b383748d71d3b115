//! Queries to one name server.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use futures_util::{StreamExt as _, stream};
use hickory_proto::op::{Edns, Message, MessageType, Query, ResponseCode};
use hickory_proto::rr::{Name, Record, RecordType};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;

use super::config::Config;
use crate::describe;

/// The size of the largest UDP answer in bytes. Such a packet needs no fragments on any IPv6 path.
const MAX_PACKET: u16 = 1232;

/// The reason why a server gave no records.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Failure {
    /// The server knows that there are none.
    #[error("no such host")]
    NoSuchHost,
    #[error("i/o timeout")]
    Timeout,
    #[error("server misbehaving ({0})")]
    Server(String),
    #[error("{0}")]
    Io(String),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Io(describe(&error))
    }
}

/// Returns the records of all these types. If there are some, a failed query for another type does not matter:
/// some servers drop or refuse the queries for IPv6.
pub(super) async fn ask(
    config: &Config,
    server: SocketAddr,
    name: &Name,
    types: &[RecordType],
) -> Result<Vec<Record>, Failure> {
    let queries: Vec<_> = types.iter().map(|kind| query(config, server, name, *kind)).collect();
    let mut outcomes = stream::iter(queries).buffered(if config.single_request { 1 } else { types.len() });
    let (mut records, mut reported) = (Vec::new(), Failure::NoSuchHost);
    while let Some(outcome) = outcomes.next().await {
        match outcome {
            Ok(found) => records.extend(found),
            Err(failure) => reported = failure,
        }
    }
    if records.is_empty() { Err(reported) } else { Ok(records) }
}

/// Returns the records of one type. The list is empty if the server knows that there are none.
async fn query(
    config: &Config,
    server: SocketAddr,
    name: &Name,
    kind: RecordType,
) -> Result<Vec<Record>, Failure> {
    let mut request = Message::query();
    request.metadata.recursion_desired = true;
    request.add_query(Query::query(name.clone(), kind));
    request.edns.insert(Edns::new()).set_max_payload(MAX_PACKET);
    let bytes = request.to_vec().map_err(|error| Failure::Io(error.to_string()))?;
    let exchange = async {
        if !config.only_tcp
            && let Some(answer) = over_udp(server, &request, &bytes).await?
        {
            return Ok(answer);
        }
        over_tcp(server, &request, &bytes).await
    };
    let answer = timeout(config.timeout, exchange).await.map_err(|_| Failure::Timeout)??;
    let is_final = answer.metadata.authoritative || answer.metadata.recursion_available;
    let is_empty = answer.answers.is_empty() && answer.additionals.is_empty() && answer.edns.is_none();
    match answer.metadata.response_code {
        ResponseCode::NoError if is_empty && !is_final => Err(Failure::Server("lame referral".to_owned())),
        // Aliases come before the records of their targets, in the same answer.
        ResponseCode::NoError => {
            Ok(answer.answers.into_iter().filter(|record| record.record_type() == kind).collect())
        }
        ResponseCode::NXDomain => Ok(Vec::new()),
        code => Err(Failure::Server(code.to_string())),
    }
}

/// Returns `None` if the answer is too long for UDP. Other packets are ignored, because they may be forged.
async fn over_udp(server: SocketAddr, request: &Message, bytes: &[u8]) -> io::Result<Option<Message>> {
    /// The bits in the third byte that mark a response, and a truncated one.
    const TRUNCATED_RESPONSE: u8 = 0x82;
    // Each query has a new random port, and a connected socket only receives packets of the server.
    let any = if server.is_ipv4() { IpAddr::V4(Ipv4Addr::UNSPECIFIED) } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(server).await?;
    socket.send(bytes).await?;
    let mut packet = vec![0; usize::from(MAX_PACKET) + 1];
    loop {
        let length = socket.recv(&mut packet).await?;
        let packet = &packet[..length];
        // A truncated answer may end within a record, so it is not decoded.
        let is_truncated =
            packet.get(2).is_some_and(|flags| flags & TRUNCATED_RESPONSE == TRUNCATED_RESPONSE);
        if packet.starts_with(&request.metadata.id.to_be_bytes())
            && (is_truncated || length > MAX_PACKET.into())
        {
            return Ok(None);
        }
        if let Some(answer) = answer_to(request, packet) {
            return Ok(Some(answer));
        }
    }
}

async fn over_tcp(server: SocketAddr, request: &Message, bytes: &[u8]) -> Result<Message, Failure> {
    let mut stream = TcpStream::connect(server).await?;
    stream.write_all(&[&(bytes.len() as u16).to_be_bytes(), bytes].concat()).await?;
    let mut packet = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut packet).await?;
    match answer_to(request, &packet) {
        // Members that use different parts of the SRV records would start different clusters.
        Some(answer) if answer.metadata.truncation => Err(Failure::Server("truncated answer".to_owned())),
        Some(answer) => Ok(answer),
        None => Err(Failure::Server("invalid answer".to_owned())),
    }
}

fn answer_to(request: &Message, packet: &[u8]) -> Option<Message> {
    Message::from_vec(packet).ok().filter(|answer| {
        (answer.metadata.id, answer.metadata.message_type) == (request.metadata.id, MessageType::Response)
            && answer.queries == request.queries
    })
}
