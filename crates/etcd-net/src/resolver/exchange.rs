//! Queries to one name server.
//!
//! hickory's `Resolver` is not used, only its connections. It answers for `127.in-addr.arpa` itself, and gives up at the
//! first server that fails, where Go asks the next one.

use std::net::SocketAddr;
use std::sync::Arc;

use futures_util::{StreamExt as _, stream};
use hickory_resolver::config::{NameServerConfig, ResolverOpts};
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::net::{DnsError, DnsHandle as _, NetError};
use hickory_resolver::proto::op::{DnsRequestOptions, Query};
use hickory_resolver::proto::rr::{Name, Record, RecordType};
use hickory_resolver::{NameServerPool, PoolContext, TlsConfig};
use tokio::time::timeout;

use super::config::Config;
use crate::describe;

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

impl From<NetError> for Failure {
    fn from(error: NetError) -> Self {
        match error {
            NetError::Timeout => Self::Timeout,
            NetError::Dns(DnsError::ResponseCode(code)) => Self::Server(code.to_string()),
            NetError::Io(error) => Self::Io(describe(&error)),
            other => Self::Server(other.to_string()),
        }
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
    let mut answers =
        connect(config, server)?.lookup(Query::query(name.clone(), kind), DnsRequestOptions::default());
    match timeout(config.timeout, answers.next()).await {
        // Aliases come before the records of their targets, in the same response.
        Ok(Some(Ok(answer))) => {
            Ok(answer.answers.iter().filter(|record| record.record_type() == kind).cloned().collect())
        }
        Ok(Some(Err(error))) if error.is_no_records_found() => Ok(Vec::new()),
        Ok(Some(Err(error))) => Err(error.into()),
        Ok(None) | Err(_) => Err(Failure::Timeout),
    }
}

/// Returns a client that uses UDP, and TCP if a response is truncated.
fn connect(config: &Config, server: SocketAddr) -> Result<NameServerPool<TokioRuntimeProvider>, NetError> {
    let mut name_server = if config.only_tcp {
        NameServerConfig::tcp(server.ip())
    } else {
        NameServerConfig::udp_and_tcp(server.ip())
    };
    name_server.connections.iter_mut().for_each(|connection| connection.port = server.port());
    let mut options = ResolverOpts::default();
    options.timeout = config.timeout;
    let context = Arc::new(PoolContext::new(options, TlsConfig::new()?));
    Ok(NameServerPool::from_config([name_server], context, TokioRuntimeProvider::default()))
}
