//! Finds all host names of an IP address.
//!
//! The C library returns only one, but a pod that is in two services of Kubernetes has two.

use std::net::IpAddr;
use std::sync::Arc;

use hickory_resolver::config::{NameServerConfig, ResolverOpts};
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::net::xfer::FirstAnswer as _;
use hickory_resolver::net::{DnsHandle as _, NetError};
use hickory_resolver::proto::op::{DnsRequestOptions, Query};
use hickory_resolver::proto::rr::{Name, RData, Record, RecordType};
use hickory_resolver::system_conf::read_system_conf;
use hickory_resolver::{Hosts, NameServerPool, PoolContext, TlsConfig};
use tokio::task::spawn_blocking;

/// Returns the names of `address` in `/etc/hosts`. If it has none there, returns those of its PTR records.
///
/// # Errors
/// If no name server answers with a record.
/// # Source
/// Go `net/dnsclient_unix.go` `goLookupPTR`.
pub(super) async fn names(address: IpAddr) -> Result<Vec<String>, NetError> {
    let files = spawn_blocking(|| (Hosts::from_system().unwrap_or_default(), read_system_conf()));
    let (hosts, config) = files.await.map_err(std::io::Error::other)?;
    let query = Query::query(Name::from(address), RecordType::PTR);
    if let Some(found) = hosts.lookup_static_host(&query) {
        return Ok(targets(found.answers()));
    }
    let (config, options) = config?;
    ask(config.name_servers().to_vec(), options, query).await
}

/// Asks the name servers directly. The library's resolver would answer `localhost` for all loopback addresses.
async fn ask(
    servers: Vec<NameServerConfig>,
    options: ResolverOpts,
    query: Query,
) -> Result<Vec<String>, NetError> {
    let context = Arc::new(PoolContext::new(options, TlsConfig::new()?));
    let pool = NameServerPool::from_config(servers, context, TokioRuntimeProvider::default());
    let response = pool.lookup(query, DnsRequestOptions::default()).first_answer().await?;
    Ok(targets(&response.answers))
}

fn targets(records: &[Record]) -> Vec<String> {
    let target = |record: &Record| match &record.data {
        RData::PTR(name) => Some(name.0.to_ascii()),
        _ => None,
    };
    records.iter().filter_map(target).collect()
}

#[cfg(test)]
mod tests {
    use hickory_resolver::proto::op::Message;
    use hickory_resolver::proto::rr::rdata::PTR;
    use tokio::net::UdpSocket;

    use super::*;

    /// etcd 3.7.1 accepts a member if any of its PTR records matches (`listener_tls.go` `isHostInDNS`).
    #[tokio::test]
    async fn all_records_of_an_address_are_returned() -> anyhow::Result<()> {
        let all = ["kv-0.front.shop.test.", "kv-0.kv.shop.test."];
        let socket = UdpSocket::bind("127.0.0.1:0").await?;
        let mut server = NameServerConfig::udp(socket.local_addr()?.ip());
        server.connections[0].port = socket.local_addr()?.port();
        let query = Query::query(Name::from(IpAddr::from([127, 0, 0, 7])), RecordType::PTR);
        let answer = async {
            let mut request = [0; 1500];
            let (length, client) = socket.recv_from(&mut request).await?;
            let mut message = Message::from_vec(&request[..length])?.into_response();
            for name in all {
                let data = RData::PTR(PTR(Name::from_ascii(name)?));
                message.add_answer(Record::from_rdata(query.name().clone(), 1, data));
            }
            anyhow::Ok(socket.send_to(&message.to_vec()?, client).await?)
        };
        let (found, sent) = tokio::join!(ask(vec![server], ResolverOpts::default(), query.clone()), answer);
        sent?;
        assert_eq!(found?, all);
        Ok(())
    }
}
