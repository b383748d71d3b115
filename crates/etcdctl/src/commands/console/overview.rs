//! The overview of the cluster that the page shows.

use std::collections::BTreeMap;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use etcd_autopilot::Status;
use etcd_proto::etcdserverpb::{Member, StatusResponse};
use serde::Serialize;

use crate::commands::explain::{Asked, Facts, Finding, Severity, find_problems, is_same, member_id};
use crate::metrics::{DISK_SIZE, Histogram, LOG_SYNC, sum};

/// The duration of reads and writes.
const REQUESTS: &str = "etcd_server_request_duration_seconds";

/// The end of the last complete scrub, or 0.
const SCRUBBED: &str = "etcd_scrub_last_completed_timestamp_seconds";

/// The number of completed calls.
const HANDLED: &str = "grpc_server_handled_total";

#[derive(Debug, Serialize)]
pub(super) struct Overview {
    /// Milliseconds since 1970.
    at: u64,
    cluster: Option<String>,
    revision: i64,
    term: u64,
    /// The number of keys according to the metrics.
    keys: Option<f64>,
    members: Vec<Row>,
    problems: Vec<Problem>,
}

#[derive(Debug, Serialize)]
struct Problem {
    severity: &'static str,
    subject: String,
    problem: String,
    fix: String,
}

/// A member. If the member list is not known: an endpoint.
#[derive(Debug, Default, Serialize)]
struct Row {
    id: String,
    name: String,
    state: State,
    endpoint: String,
    /// The reason why it does not respond.
    reason: Option<String>,
    /// The state of its autopilot, if it has one.
    autopilot: Option<Status>,
    /// The step of its repair, if one is running.
    repair: Option<String>,
    /// The end of its last complete scrub, in seconds since 1970.
    scrubbed: Option<f64>,
    version: String,
    /// The number of entries that the leader has and this member has not applied.
    behind: u64,
    /// The bytes that count for the quota.
    size: i64,
    quota: i64,
    /// The bytes on the disk, after compression. Go's etcd does not report them.
    on_disk: Option<f64>,
    /// The reason why there are no metrics.
    no_metrics: Option<String>,
    /// The 99th percentile of WAL syncs since the last overview, in milliseconds. `None` if there were none.
    log_sync: Option<f64>,
    /// The 99th percentile of requests. Go's etcd measures it since 3.7.
    request: Option<f64>,
    /// The duration of a read from this machine, in milliseconds.
    read: Option<f64>,
    /// The number of calls per second.
    rate: Option<f64>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum State {
    Leader,
    Follower,
    Learner,
    /// The member was added but has not started yet.
    New,
    /// The member runs, but serves no clients yet because of its autopilot or a repair.
    Waiting,
    #[default]
    Down,
}

/// Creates overviews. It remembers the last metrics of each member, because metrics are cumulative.
#[derive(Debug, Default)]
pub(super) struct Observer {
    last: BTreeMap<String, Counted>,
}

/// The metrics of a member at one time.
#[derive(Debug)]
struct Counted {
    at: Instant,
    log_syncs: Histogram,
    requests: Histogram,
    handled: f64,
}

impl Observer {
    pub(super) fn observe(&mut self, facts: &Facts) -> Overview {
        let newest = facts.responses().map(|(_, status)| status.raft_index).max().unwrap_or_default();
        let members = if facts.members.is_empty() {
            facts.endpoints.iter().map(|asked| self.endpoint(asked, newest)).collect()
        } else {
            facts.members.iter().map(|member| self.member(facts, member, newest)).collect()
        };
        let headers = || facts.responses().filter_map(|(_, status)| status.header);
        let keys = facts
            .endpoints
            .iter()
            .filter_map(|asked| sum(asked.metrics.as_ref().ok()?, "etcd_debugging_mvcc_keys_total"));
        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Overview {
            at: since_1970.as_millis() as u64,
            cluster: headers().next().map(|header| format!("{:x}", header.cluster_id)),
            revision: headers().map(|header| header.revision).max().unwrap_or_default(),
            term: headers().map(|header| header.raft_term).max().unwrap_or_default(),
            keys: keys.reduce(f64::max),
            members,
            problems: problems(facts),
        }
    }

    /// Describes a member with the response of one of its endpoints, or with the reason why there is none.
    fn member(&mut self, facts: &Facts, member: &Member, newest: u64) -> Row {
        let response = facts.responses().find(|(_, status)| member_id(status) == member.id);
        let is_own = |asked: &&Asked| member.client_ur_ls.iter().any(|url| is_same(&asked.endpoint, url));
        let row = match response.map(|(asked, _)| asked).or_else(|| facts.endpoints.iter().find(is_own)) {
            Some(asked) => self.endpoint(asked, newest),
            None => Row::default(),
        };
        let state = if member.name.is_empty() && response.is_none() { State::New } else { row.state };
        Row { id: format!("{:x}", member.id), name: member.name.clone(), state, ..row }
    }

    fn endpoint(&mut self, asked: &Asked, newest: u64) -> Row {
        let row = Row {
            endpoint: asked.endpoint.clone(),
            autopilot: asked.autopilot.clone(),
            repair: asked.recovery.as_ref().filter(|_| asked.is_recovering()).map(ToString::to_string),
            ..Row::default()
        };
        let status = match &asked.status {
            Ok(status) => status,
            Err(reason) => {
                self.last.remove(&asked.endpoint);
                let state = if asked.is_waiting() { State::Waiting } else { State::Down };
                return Row { state, reason: Some(reason.clone()), ..row };
            }
        };
        let row = Row {
            state: state(status),
            version: status.version.clone(),
            behind: newest.saturating_sub(status.raft_applied_index),
            size: status.db_size,
            quota: status.db_size_quota,
            read: asked.read.map(|time| time.as_secs_f64() * 1000.0),
            ..row
        };
        match &asked.metrics {
            Ok(page) => {
                let scrubbed = sum(page, SCRUBBED).filter(|time| *time > 0.0);
                self.measured(Row { on_disk: sum(page, DISK_SIZE), scrubbed, ..row }, page)
            }
            Err(reason) => Row { no_metrics: Some(reason.clone()), ..row },
        }
    }

    /// Adds the metrics since the last overview.
    fn measured(&mut self, row: Row, page: &str) -> Row {
        let now = Counted {
            at: Instant::now(),
            log_syncs: Histogram::read(page, LOG_SYNC),
            requests: Histogram::read(page, REQUESTS),
            handled: sum(page, HANDLED).unwrap_or_default(),
        };
        let slowest = |now: &Histogram, last: &Histogram| Some(now.since(last).quantile(0.99)? * 1000.0);
        let row = match self.last.get(&row.endpoint) {
            Some(last) => Row {
                log_sync: slowest(&now.log_syncs, &last.log_syncs),
                request: slowest(&now.requests, &last.requests),
                rate: Some((now.handled - last.handled).max(0.0) / last.at.elapsed().as_secs_f64()),
                ..row
            },
            None => row,
        };
        self.last.insert(row.endpoint.clone(), now);
        row
    }
}

fn state(status: &StatusResponse) -> State {
    match status {
        _ if status.is_learner => State::Learner,
        _ if status.leader == member_id(status) => State::Leader,
        _ => State::Follower,
    }
}

/// Returns the problems that `etcdctl explain` finds, most severe first.
fn problems(facts: &Facts) -> Vec<Problem> {
    let mut findings = find_problems(facts);
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    let problem = |Finding { severity, subject, problem, fix }| Problem {
        severity: Severity::name(severity),
        subject,
        problem,
        fix,
    };
    findings.into_iter().map(problem).collect()
}
