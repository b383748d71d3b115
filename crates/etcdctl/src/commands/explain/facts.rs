//! Collects the state of all members.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant, SystemTime};

use etcd_cli::Failure;
use etcd_clientv3::{CallError, Client, calls};
use etcd_net::Endpoint;
use etcd_proto::etcdserverpb::{
    AlarmMember, AlarmRequest, HashKvRequest, HashKvResponse, Member, MemberListRequest, RangeRequest,
    StatusRequest, StatusResponse,
};
use futures_util::future::join_all;

use super::disk::Disk;
use super::{autopilot, recovery};
use crate::metrics;

/// The time for which the expiry time of a certificate is cached.
const CERTIFICATE_AGE: Duration = Duration::from_secs(600);

/// The collected state of the cluster.
#[derive(Debug, Clone, Default)]
pub(crate) struct Facts {
    pub(crate) endpoints: Vec<Asked>,
    pub(crate) members: Vec<Member>,
    pub(crate) alarms: Vec<AlarmMember>,
    /// The error of a read that needs a quorum, or `None` if it was successful.
    pub(super) no_quorum: Option<String>,
}

/// An endpoint and its responses.
#[derive(Debug, Clone)]
pub(crate) struct Asked {
    /// The endpoint from the options, or a URL that a member advertises.
    pub(crate) endpoint: String,
    /// The member that advertises this URL.
    pub(super) advertised_by: Option<u64>,
    /// The status, or the reason why there is none.
    pub(crate) status: Result<StatusResponse, String>,
    /// Whether the user has no permission for the status or for the hash.
    pub(super) is_refused: bool,
    pub(super) hash: Option<HashKvResponse>,
    pub(super) disk: Disk,
    /// The duration of a read that needs a quorum, or `None` if it failed.
    pub(crate) read: Option<Duration>,
    /// The page `/metrics`, or the reason why there is none.
    pub(crate) metrics: Result<String, String>,
    /// The state of the autopilot, if the member has one. Such a member also reports it before it has a status.
    pub(crate) autopilot: Option<etcd_autopilot::Status>,
    /// The state of its repair. Members of Go's etcd and of earlier releases have none.
    pub(crate) recovery: Option<etcd_recovery::Status>,
    /// The time until the certificate expires. Zero if it has expired.
    pub(super) certificate: Option<Duration>,
}

impl Asked {
    /// Returns whether the member runs but serves no clients, and its autopilot or its repair gives the reason.
    pub(crate) fn is_waiting(&self) -> bool {
        let has_reason = self.autopilot.as_ref().is_some_and(|status| status.waits_for.is_some());
        (has_reason || self.is_recovering()) && self.status.is_err() && !self.is_refused
    }

    /// Returns whether the member is being repaired, or waits for room on its disk.
    pub(crate) fn is_recovering(&self) -> bool {
        self.recovery.as_ref().is_some_and(|status| status.state != etcd_recovery::State::Healthy)
    }

    /// Returns whether the member is known to return free space by itself after a compaction.
    pub(super) fn returns_space(&self) -> bool {
        self.metrics.as_ref().is_ok_and(|page| metrics::sum(page, metrics::DISK_SIZE).is_some())
    }
}

impl Facts {
    /// Returns the number of members that respond.
    pub(super) fn responding(&self) -> usize {
        let mut ids: Vec<u64> = self.responses().map(|(_, status)| member_id(status)).collect();
        ids.sort_unstable();
        ids.dedup();
        ids.len()
    }

    /// Returns the endpoints that respond, with their status.
    pub(crate) fn responses(&self) -> impl Iterator<Item = (&Asked, &StatusResponse)> {
        self.endpoints.iter().filter_map(|asked| Some((asked, asked.status.as_ref().ok()?)))
    }

    /// Returns the members that others refuse because of their timeline, each with the names of these others.
    pub(super) fn other_timelines(&self) -> BTreeMap<u64, BTreeSet<String>> {
        let mut refused: BTreeMap<u64, BTreeSet<String>> = BTreeMap::new();
        for (asked, status) in self.responses() {
            for peer in metrics::other_timelines(asked.metrics.as_deref().unwrap_or_default()) {
                refused.entry(peer).or_default().insert(self.name(member_id(status)));
            }
        }
        refused
    }

    /// Returns the name of the member at an endpoint, or the endpoint if the member is not known.
    pub(super) fn name_at(&self, asked: &Asked) -> String {
        let id = asked.status.as_ref().ok().map(member_id).or(asked.advertised_by);
        id.map_or_else(|| asked.endpoint.clone(), |id| self.name(id))
    }

    /// Returns the name of a member, or its id if it has no name.
    pub(crate) fn name(&self, id: u64) -> String {
        let member = self.members.iter().find(|member| member.id == id && !member.name.is_empty());
        member.map_or_else(|| format!("member {id:x}"), |member| member.name.clone())
    }
}

pub(crate) fn member_id(status: &StatusResponse) -> u64 {
    status.header.map_or(0, |header| header.member_id)
}

/// Collects the state from the endpoints of `client`, and from those that members advertise.
pub(super) async fn gather(client: &Client) -> Facts {
    let mut facts = Survey::new(client.clone()).ask().await;
    compare_data(client, &mut facts.endpoints).await;
    facts
}

/// Collects the state of all members, once or repeatedly.
///
/// It does not compare the members' data, because a hash of all data is expensive.
#[derive(Debug)]
pub(crate) struct Survey {
    client: Client,
    /// The cached connections and certificates, by endpoint.
    known: BTreeMap<String, Known>,
    /// The latest list of members. It is also used when the cluster does not return a new one.
    members: Vec<Member>,
}

/// The cached state of an endpoint.
#[derive(Debug, Clone)]
struct Known {
    client: Client,
    /// The time of the last check, and the time when the certificate expires.
    ///
    /// It is cached because members log an error for each connection that only reads the certificate.
    certificate: Option<(Instant, Option<SystemTime>)>,
}

impl Survey {
    pub(crate) const fn new(client: Client) -> Self {
        Self { client, known: BTreeMap::new(), members: Vec::new() }
    }

    /// Collects the state from the endpoints of the client, and from those that members advertise.
    pub(crate) async fn ask(&mut self) -> Facts {
        // Any member can answer this, even without a leader.
        let request = MemberListRequest { linearizable: false };
        if let Ok(response) = self.client.call(&calls::MEMBERS, request).await {
            self.members = response.members;
        }
        let members = self.members.clone();
        let given: Vec<String> = self.client.endpoints();
        let advertised: Vec<(u64, &String)> = members
            .iter()
            .flat_map(|member| member.client_ur_ls.iter().map(|url| (member.id, url)))
            .collect();
        let owner =
            |given: &String| advertised.iter().find(|(_, url)| is_same(given, url)).map(|(id, _)| *id);
        let others = advertised.iter().filter(|(_, url)| !given.iter().any(|given| is_same(given, url)));
        let all: Vec<(Option<u64>, &String)> = given
            .iter()
            .map(|endpoint| (owner(endpoint), endpoint))
            .chain(others.map(|(id, url)| (Some(*id), *url)))
            .collect();
        self.known.retain(|known, _| all.iter().any(|(_, endpoint)| *endpoint == known));
        let asked = all.iter().map(|(id, endpoint)| {
            let new = || Known { client: self.client.only(endpoint), certificate: None };
            let known = self.known.get(*endpoint).cloned().unwrap_or_else(new);
            ask(known, *id, endpoint)
        });
        let (responses, read, alarms) = tokio::join!(
            join_all(asked),
            self.client.call(&calls::RANGE, any_key()),
            self.client.call(&calls::ALARM, AlarmRequest::default())
        );
        let no_quorum = match read {
            // The given endpoint may only be behind the others.
            _ if responses.iter().any(|(asked, _)| asked.read.is_some()) => None,
            // A permission error does not show that there is no quorum.
            Err(error) if !is_refused(&error) => Some(error.to_string()),
            _ => None,
        };
        let mut endpoints = Vec::new();
        for (asked, known) in responses {
            self.known.insert(asked.endpoint.clone(), known);
            endpoints.push(asked);
        }
        let alarms = alarms.map(|response| response.alarms).unwrap_or_default();
        Facts { endpoints, members, alarms, no_quorum }
    }
}

/// Returns a read that needs a quorum. The key need not exist.
fn any_key() -> RangeRequest {
    RangeRequest { key: "health".into(), ..RangeRequest::default() }
}

/// Measures the duration of a read.
async fn read(client: &Client) -> Option<Duration> {
    let begun = Instant::now();
    let response = client.call(&calls::RANGE, any_key()).await;
    response.map_or_else(|error| is_refused(&error), |_| true).then(|| begun.elapsed())
}

async fn ask(mut known: Known, advertised_by: Option<u64>, endpoint: &str) -> (Asked, Known) {
    let client = &known.client;
    let certificate = async {
        match known.certificate {
            Some(read) if read.0.elapsed() < CERTIFICATE_AGE => read,
            _ => {
                let certificate = client.certificate().await;
                (Instant::now(), certificate.and_then(|certificate| etcd_tls::not_after(&certificate)))
            }
        }
    };
    let calls = async {
        let status = client.call(&calls::STATUS, StatusRequest {}).await;
        // The first call has opened the connection, so the duration of the read does not include that.
        let read = if status.is_ok() { read(client).await } else { None };
        (status, read)
    };
    let pages = async {
        let metrics = client.page("/metrics").await.map_err(|error| error.to_string());
        let page = metrics.as_deref().unwrap_or_default();
        let states = tokio::join!(autopilot::fetch(client, page), recovery::fetch(client, page));
        (metrics, states)
    };
    let ((status, read), (metrics, (autopilot, recovery)), certificate) =
        tokio::join!(calls, pages, certificate);
    let left = |end: SystemTime| end.duration_since(SystemTime::now()).unwrap_or_default();
    let asked = Asked {
        endpoint: endpoint.to_owned(),
        advertised_by,
        is_refused: status.as_ref().is_err_and(is_refused),
        status: status.map(|status| with_quota(status, metrics.as_deref().ok())).map_err(reason),
        hash: None,
        disk: metrics.as_deref().map(Disk::of).unwrap_or_default(),
        read,
        metrics,
        autopilot,
        recovery,
        certificate: certificate.1.map(left),
    };
    known.certificate = Some(certificate);
    (asked, known)
}

/// Adds the quota from the page of metrics. The status contains it only since etcd 3.6.
fn with_quota(mut status: StatusResponse, page: Option<&str>) -> StatusResponse {
    if status.db_size_quota == 0
        && let Some(quota) = page.and_then(|page| metrics::sum(page, "etcd_server_quota_backend_bytes"))
    {
        status.db_size_quota = quota as i64;
    }
    status
}

/// Gets a hash of the data from all endpoints, at the latest revision that all of them have.
async fn compare_data(client: &Client, endpoints: &mut [Asked]) {
    let revisions = endpoints.iter().filter_map(|asked| Some(asked.status.as_ref().ok()?.header?.revision));
    let Some(revision) = revisions.min() else { return };
    let hashes = endpoints.iter().map(|asked| {
        let client = asked.status.is_ok().then(|| client.only(&asked.endpoint));
        async move { Some(client?.call(&calls::HASH_KV, HashKvRequest { revision }).await) }
    });
    let hashes = join_all(hashes).await;
    for (asked, hash) in endpoints.iter_mut().zip(hashes) {
        let Some(hash) = hash else { continue };
        asked.is_refused = hash.as_ref().is_err_and(is_refused);
        asked.hash = hash.ok();
    }
}

/// Returns whether two endpoints have the same address. The scheme may be missing in `--endpoints`.
pub(crate) fn is_same(given: &str, advertised: &str) -> bool {
    Endpoint::parse(given).address() == Endpoint::parse(advertised).address()
}

fn is_refused(error: &CallError) -> bool {
    ["permission denied", "user name is empty", "invalid auth token"].iter().any(|text| error.says(text))
}

/// Returns the reason why an endpoint could not be reached, or otherwise the error.
fn reason(error: CallError) -> String {
    let failure = Failure::from(error);
    let reason = failure.notes.first().and_then(|note| Some(note.split_once(": ")?.1.to_owned()));
    reason.or(failure.text).unwrap_or_default()
}
