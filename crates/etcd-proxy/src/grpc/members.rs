//! The registration of this proxy in the cluster, and the member list.
//!
//! Proxies with the same `--resolver-prefix` write their addresses below it, each under a lease. Clients that ask any of them
//! for the members get the addresses of all proxies.

use std::collections::BTreeMap;
use std::time::Duration;

use etcd_clientv3::{CallError, Session, calls};
use etcd_proto::etcdserverpb::{
    LeaseRevokeRequest, Member, MemberListRequest, MemberListResponse, PutRequest, RangeRequest,
    RangeResponse,
};
use etcd_proto::keys::prefix_range;
use http::HeaderMap;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use tonic::Status;
use tracing::{debug, info, warn};

use super::cluster::CALL_TIMEOUT;
use super::namespace::Enter as _;
use super::service::Proxy;

/// The pause before a failed registration is repeated.
const PAUSE: Duration = Duration::from_secs(1);

/// The address of this proxy, and the place where it is registered.
#[derive(Debug, Clone, Default)]
pub(super) struct Registration {
    /// `--advertise-client-url`. If it is empty, clients get the members themselves.
    pub(super) address: String,
    /// `--resolver-prefix`. If it is empty, the proxy is not registered.
    pub(super) prefix: String,
    /// `--resolver-ttl` in seconds.
    pub(super) ttl: i64,
}

/// The value of a registered address.
///
/// # Source
/// etcd `client/v3/naming/endpoints/internal/update.go`. Go's clients can read it, too.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Record {
    op: u8,
    addr: String,
    /// JSON in JSON: an object with the name of the host.
    #[serde(default)]
    metadata: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Metadata {
    name: String,
}

impl Record {
    fn new(address: &str) -> Self {
        let metadata = serde_json::to_string(&Metadata { name: host_name() }).ok();
        Self { op: 0, addr: address.to_owned(), metadata }
    }

    fn into_member(self) -> Member {
        let metadata = self.metadata.and_then(|text| serde_json::from_str::<Metadata>(&text).ok());
        let name = metadata.unwrap_or_default().name;
        Member { name, client_ur_ls: vec![self.addr], ..Member::default() }
    }
}

fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

impl Proxy {
    /// Returns the registered proxies. If there are none, returns this one. `None` means that the members have to answer.
    pub(super) async fn member_list(&self, headers: &HeaderMap) -> Option<MemberListResponse> {
        let Registration { address, prefix, .. } = &self.registration;
        if address.is_empty() {
            return None;
        }
        if !prefix.is_empty() {
            match self.registered(headers).await {
                Ok(response) if !response.members.is_empty() => return Some(response),
                Ok(_) => {}
                Err(error) => debug!(error = error.message(), prefix, "cannot read the registered proxies"),
            }
        }
        let own = Record::new(address).into_member();
        Some(MemberListResponse { header: None, members: vec![own] })
    }

    async fn registered(&self, headers: &HeaderMap) -> Result<MemberListResponse, Status> {
        let (key, range_end) = prefix_range(format!("{}/", self.registration.prefix).into());
        let mut request = RangeRequest { key, range_end, ..RangeRequest::default() };
        request.enter(&self.namespace)?;
        let read = async { Ok(self.cluster.call(calls::RANGE.path, headers, &request).await?) };
        let response: RangeResponse = self.cluster.client.within(CALL_TIMEOUT, read).await?;
        let records = response.kvs.iter().filter_map(|kv| serde_json::from_slice::<Record>(&kv.value).ok());
        // Two proxies with the same address are one endpoint.
        let members: BTreeMap<_, _> =
            records.map(|record| (record.addr.clone(), record.into_member())).collect();
        Ok(MemberListResponse { header: response.header, members: members.into_values().collect() })
    }

    /// Keeps this proxy registered until `stop` is ready. Then removes it.
    pub(super) async fn register(&self, stop: impl Future<Output = ()>) {
        if self.registration.prefix.is_empty() {
            return stop.await;
        }
        let mut lease = 0;
        tokio::select! {
            () = stop => {}
            () = async {
                loop {
                    if let Err(error) = self.keep_registered(&mut lease).await {
                        warn!(%error, "failed to create a session");
                    }
                    sleep(PAUSE).await;
                }
            } => {}
        }
        if lease != 0
            && let Err(error) =
                self.cluster.client.call(&calls::LEASE_REVOKE, LeaseRevokeRequest { id: lease }).await
        {
            warn!(%error, "cannot remove the registration; it ends with its lease");
        }
    }

    /// Registers this proxy, and returns when the lease is lost.
    async fn keep_registered(&self, lease: &mut i64) -> Result<(), CallError> {
        let Registration { address, prefix, ttl } = &self.registration;
        let client = &self.cluster.client;
        let mut session = client.within(CALL_TIMEOUT, Session::open(client, *ttl)).await?;
        *lease = session.lease();
        let mut put = PutRequest {
            key: format!("{prefix}/{address}").into(),
            value: serde_json::to_vec(&Record::new(address)).unwrap_or_default().into(),
            lease: *lease,
            ..PutRequest::default()
        };
        put.enter(&self.namespace)?;
        client.call(&calls::PUT, put).await?;
        info!(addr = address, lease_ttl = ttl, "registered session with lease");
        session.lost().await;
        warn!("session expired; possible network partition or server restart");
        Ok(())
    }

    /// Replaces the endpoints by the client URLs of the members, each `interval`. Runs until it is dropped.
    pub(super) async fn sync_endpoints(&self, interval: Duration) {
        if interval.is_zero() {
            return std::future::pending().await;
        }
        loop {
            sleep(interval).await;
            let request = MemberListRequest { linearizable: true };
            match self.cluster.client.call(&calls::MEMBERS, request).await {
                Ok(response) => {
                    // A member that has not started yet has no name, and a learner answers few calls.
                    let members = response.members.into_iter();
                    let voters = members.filter(|member| !member.name.is_empty() && !member.is_learner);
                    let urls: Vec<_> = voters.flat_map(|member| member.client_ur_ls).collect();
                    if !urls.is_empty() {
                        self.cluster.client.set_endpoints(&urls);
                    }
                }
                Err(error) => warn!(%error, "Auto sync endpoints failed."),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_go_are_read() {
        let text = r#"{"Op":0,"Addr":"10.0.1.1:23790","Metadata":"{\"name\":\"gate\"}"}"#;
        let record: Record = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&record).unwrap(), text);
        let member = record.into_member();
        assert_eq!((member.name.as_str(), member.client_ur_ls), ("gate", vec!["10.0.1.1:23790".to_owned()]));
        let record: Record = serde_json::from_str(r#"{"Op":0,"Addr":"a:1","Metadata":null}"#).unwrap();
        assert_eq!(record.into_member().name, "");
    }
}
