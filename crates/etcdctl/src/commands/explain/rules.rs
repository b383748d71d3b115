//! The rules. Each detects one problem and knows how to fix it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use etcd_cli::go;
use etcd_membership::{ClusterVersion, Version};
use etcd_proto::etcdserverpb::{AlarmType, Member};
use http::Uri;

use super::disk::Disk;
use super::facts::{Facts, member_id};
use super::{Finding, Severity, autopilot, recovery};

use Severity::{Critical, Warning};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The time before its expiry at which a certificate should be renewed.
const RENEWAL: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The number of entries that a healthy member may be behind on a busy cluster.
const LAG: u64 = 5000;

/// The usage of the quota, in percent, at which there is a warning.
const FULL: i64 = 80;

/// The maximum medians in seconds. SSDs need less than a tenth of it.
const SLOW_SYNC: f64 = 0.016;
const SLOW_COMMIT: f64 = 0.064;

/// The maximum 99th percentile in seconds of syncing the WAL. Each write waits for it. With the default timeout, followers
/// wait ten times as long before they start an election.
const SLOW_AT_TIMES: f64 = 0.1;

const ADVERTISE: &str = "restart it with --advertise-client-urls that clients can reach";

/// The advice for members with different data. A majority is no proof: members that have lost their disks together agree
/// with each other, and the odd one has the only copy.
const KEEP_ALL_DATA: &str = "keep all data directories, because the members that agree may be those that have lost \
    data; save each member with `etcdctl snapshot save`, and compare the backups before you replace a member";

type Rule = fn(&Facts, &mut Vec<Finding>);

const RULES: [Rule; 13] = [
    quorum,
    clusters,
    timelines,
    permissions,
    localhost,
    unreachable,
    never_started,
    recovery::disks,
    autopilot::waits,
    alarms,
    quota,
    certificates,
    disks,
];

/// Rules that compare members. They make no sense for members of different clusters.
const COMPARISONS: [Rule; 3] = [data, versions, lag];

/// Returns all problems.
pub(crate) fn find_problems(facts: &Facts) -> Vec<Finding> {
    let mut findings = Vec::new();
    RULES.iter().for_each(|rule| rule(facts, &mut findings));
    if endpoints_by_cluster(facts).len() == 1 {
        COMPARISONS.iter().for_each(|rule| rule(facts, &mut findings));
    }
    findings
}

/// Returns the endpoints that respond, by the id of their cluster.
fn endpoints_by_cluster(facts: &Facts) -> BTreeMap<u64, Vec<&str>> {
    let mut clusters: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
    for (asked, status) in facts.responses() {
        let id = status.header.map_or(0, |header| header.cluster_id);
        clusters.entry(id).or_default().push(&asked.endpoint);
    }
    clusters
}

fn finding(
    severity: Severity,
    subject: impl Into<String>,
    problem: String,
    fix: impl Into<String>,
) -> Finding {
    Finding { severity, subject: subject.into(), problem, fix: fix.into() }
}

fn quorum(facts: &Facts, findings: &mut Vec<Finding>) {
    let Some(reason) = &facts.no_quorum else { return };
    // Such members know better why they wait. Their cluster may be healthy, or may not exist yet.
    if facts.endpoints.iter().all(|asked| autopilot::is_outside(asked) || asked.is_recovering()) {
        return;
    }
    let voters = facts.members.iter().filter(|member| !member.is_learner).count();
    let problem = match voters {
        0 => format!("does not respond ({reason})"),
        _ => format!(
            "accepts no writes ({reason}): it needs {} of its {voters} members, and {} can be reached",
            voters / 2 + 1,
            facts.responding()
        ),
    };
    let fix = "start the members that do not respond; if most of them are lost permanently, restore a \
                snapshot or start the member with the newest data with --force-new-cluster";
    findings.push(finding(Critical, "the cluster", problem, fix));
}

fn clusters(facts: &Facts, findings: &mut Vec<Finding>) {
    let clusters = endpoints_by_cluster(facts);
    if clusters.len() > 1 {
        let list: Vec<String> =
            clusters.iter().map(|(id, endpoints)| format!("{id:x} ({})", endpoints.join(", "))).collect();
        let problem = format!("belong to different clusters: {}", list.join(", "));
        let fix = "use --endpoints of only one cluster; if they should be one, keep all data directories, \
                    because each may have writes that the others lack, and save each with `etcdctl snapshot save`";
        findings.push(finding(Critical, "the endpoints", problem, fix));
    }
}

fn timelines(facts: &Facts, findings: &mut Vec<Finding>) {
    for (id, others) in facts.other_timelines() {
        let others = Vec::from_iter(others).join(", ");
        let problem = format!("has another history than {others}, so they refuse each other");
        let fix = "keep all data directories, because either side may have the only copy of writes; see \
                    \"Members with different histories\" in docs/recovery.md";
        findings.push(finding(Critical, facts.name(id), problem, fix));
    }
}

fn permissions(facts: &Facts, findings: &mut Vec<Finding>) {
    if facts.endpoints.iter().any(|asked| asked.is_refused) {
        let problem = "was not checked completely: some checks need the role root".to_owned();
        findings.push(finding(Warning, "the cluster", problem, "etcdctl explain --user root"));
    }
}

fn localhost(facts: &Facts, findings: &mut Vec<Finding>) {
    for member in facts.members.iter().filter(|member| advertises_localhost(member)) {
        let urls = member.client_ur_ls.join(",");
        let problem = format!("advertises {urls}, which cannot be reached from other hosts");
        findings.push(finding(Warning, facts.name(member.id), problem, ADVERTISE));
    }
}

/// Returns whether a member can be reached by members on other hosts, but not by clients there.
fn advertises_localhost(member: &Member) -> bool {
    let is_local = |url: &String| {
        let Ok(url) = url.parse::<Uri>() else { return true };
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback() || ip.is_unspecified())
    };
    !member.client_ur_ls.is_empty()
        && member.client_ur_ls.iter().all(is_local)
        && !member.peer_ur_ls.iter().all(is_local)
}

fn unreachable(facts: &Facts, findings: &mut Vec<Finding>) {
    for asked in &facts.endpoints {
        let Err(reason) = &asked.status else { continue };
        if asked.is_waiting() {
            continue;
        }
        let member = facts.members.iter().find(|member| Some(member.id) == asked.advertised_by);
        let has_other_timeline =
            asked.advertised_by.is_some_and(|id| facts.other_timelines().contains_key(&id));
        // Other rules name these causes.
        if asked.is_refused || member.is_some_and(advertises_localhost) || has_other_timeline {
            continue;
        }
        let responds_elsewhere =
            asked.advertised_by.filter(|id| facts.responses().any(|(_, status)| member_id(status) == *id));
        findings.push(match (responds_elsewhere, asked.advertised_by) {
            (Some(id), _) => finding(
                Warning,
                facts.name(id),
                format!("advertises {}, which cannot be reached from here ({reason})", asked.endpoint),
                ADVERTISE,
            ),
            (None, Some(id)) => finding(
                Warning,
                facts.name(id),
                format!("does not respond at {} ({reason})", asked.endpoint),
                "start it, for example with `systemctl start etcd`; the reason is in its log",
            ),
            (None, None) => finding(
                Warning,
                &asked.endpoint,
                format!("does not respond ({reason})"),
                "start this member, or correct --endpoints and the TLS options",
            ),
        });
    }
}

fn never_started(facts: &Facts, findings: &mut Vec<Finding>) {
    for member in facts.members.iter().filter(|member| member.name.is_empty()) {
        let problem = format!("was added as {} and has never started", member.peer_ur_ls.join(","));
        let fix = format!(
            "start it with --initial-cluster-state=existing, or remove it: etcdctl member remove {:x}",
            member.id
        );
        findings.push(finding(Warning, format!("member {:x}", member.id), problem, fix));
    }
}

fn alarms(facts: &Facts, findings: &mut Vec<Finding>) {
    let revision =
        facts.responses().filter_map(|(_, status)| Some(status.header?.revision)).max().unwrap_or_default();
    for alarm in &facts.alarms {
        let (problem, fix) = match AlarmType::try_from(alarm.alarm) {
            Ok(AlarmType::Nospace) => (
                "is full: the cluster accepts no writes",
                if needs_defragmentation(facts) {
                    format!(
                        "etcdctl compaction {revision} && etcdctl defrag --cluster && etcdctl alarm disarm"
                    )
                } else {
                    format!("etcdctl compaction {revision}")
                },
            ),
            Ok(AlarmType::Corrupt) => ("has different data than the other members", KEEP_ALL_DATA.to_owned()),
            _ => ("has an alarm that this client does not know", "etcdctl alarm list".to_owned()),
        };
        findings.push(finding(Critical, facts.name(alarm.member_id), problem.to_owned(), fix));
    }
}

fn data(facts: &Facts, findings: &mut Vec<Finding>) {
    // Hashes after different compactions cannot be compared.
    let mut hashes: BTreeMap<i64, Vec<(u32, String)>> = BTreeMap::new();
    for (asked, status) in facts.responses() {
        if let Some(hash) = &asked.hash {
            let name = facts.name(member_id(status));
            hashes.entry(hash.compact_revision).or_default().push((hash.hash, name));
        }
    }
    for same in hashes.values().filter(|same| same.iter().any(|(hash, _)| *hash != same[0].0)) {
        let list: Vec<String> = same.iter().map(|(hash, name)| format!("{name} {hash}")).collect();
        let problem = format!("have different data at the same revision: {}", list.join(", "));
        findings.push(finding(Critical, "the members", problem, KEEP_ALL_DATA));
    }
}

fn versions(facts: &Facts, findings: &mut Vec<Finding>) {
    let versions: Vec<(Version, String)> = facts
        .responses()
        .filter_map(|(_, status)| Some((status.version.parse().ok()?, facts.name(member_id(status)))))
        .collect();
    let (Some(oldest), Some(newest)) = (versions.iter().min(), versions.iter().max()) else { return };
    let (old, new) = (oldest.0.cluster(), newest.0.cluster());
    if old == new {
        return;
    }
    // Members of Go's etcd may differ by one minor version. This server works with 3.5 and later.
    let severity = if old >= ClusterVersion::OLDEST { Warning } else { Critical };
    let problem = format!("run different versions: {} {}, {} {}", oldest.1, oldest.0, newest.1, newest.0);
    let fix = "finish the upgrade or the migration, one member after the other";
    findings.push(finding(severity, "the members", problem, fix));
}

fn lag(facts: &Facts, findings: &mut Vec<Finding>) {
    let newest = facts.responses().map(|(_, status)| status.raft_index).max().unwrap_or_default();
    for (asked, status) in facts.responses() {
        let behind = newest.saturating_sub(status.raft_applied_index);
        if behind > LAG {
            let problem = format!("is {behind} entries behind");
            let fix = format!(
                "check its disk and its network; etcdctl endpoint status --endpoints={} shows whether it catches up",
                asked.endpoint
            );
            findings.push(finding(Warning, facts.name(member_id(status)), problem, fix));
        }
    }
}

fn quota(facts: &Facts, findings: &mut Vec<Finding>) {
    for (asked, status) in facts.responses() {
        let Some(percent) = (status.db_size * 100).checked_div(status.db_size_quota) else { continue };
        if percent < FULL {
            continue;
        }
        let quota = go::size(status.db_size_quota.unsigned_abs());
        let problem = format!("has used {percent}% of its {quota}; at 100% the cluster accepts no writes");
        let revision = status.header.map_or(0, |header| header.revision);
        let is_mostly_free = status.db_size_in_use * 2 < status.db_size;
        let fix = if is_mostly_free && !asked.returns_space() {
            format!("etcdctl defrag --endpoints={}", asked.endpoint)
        } else {
            let defragment = if needs_defragmentation(facts) { " && etcdctl defrag --cluster" } else { "" };
            format!(
                "etcdctl compaction {revision}{defragment}; if this is not enough, restart the members with a \
                 higher --quota-backend-bytes"
            )
        };
        findings.push(finding(Warning, facts.name(member_id(status)), problem, fix));
    }
}

/// Returns whether a member may keep the space that a compaction frees, as Go's etcd does.
fn needs_defragmentation(facts: &Facts) -> bool {
    facts.responses().any(|(asked, _)| !asked.returns_space())
}

fn certificates(facts: &Facts, findings: &mut Vec<Finding>) {
    for asked in &facts.endpoints {
        let Some(left) = asked.certificate.filter(|left| *left < RENEWAL) else { continue };
        let days = left.as_secs() / DAY.as_secs();
        let (severity, problem) = match days {
            _ if left.is_zero() => (Critical, "has an expired certificate".to_owned()),
            0 => (Critical, "has a certificate that expires today".to_owned()),
            days => (Warning, format!("has a certificate that expires in {days} days")),
        };
        let fix = "replace the file of --cert-file; the member reloads it";
        findings.push(finding(severity, &asked.endpoint, problem, fix));
    }
}

fn disks(facts: &Facts, findings: &mut Vec<Finding>) {
    for (asked, status) in facts.responses() {
        let name = || facts.name(member_id(status));
        let Disk { log, database } = asked.disk;
        for (what, speed, limit) in [("the log", log, SLOW_SYNC), ("the database", database, SLOW_COMMIT)] {
            if speed.median > limit {
                let problem = format!("has a slow disk: most writes to {what} take more than {limit}s");
                let fix = "use a separate SSD for its data directory; a slow disk causes elections";
                findings.push(finding(Warning, name(), problem, fix));
            }
        }
        if log.median <= SLOW_SYNC && log.slowest > SLOW_AT_TIMES {
            let problem =
                format!("was sometimes slow: 1% of its writes to the log took more than {SLOW_AT_TIMES}s");
            let fix = "check which other programs use its disk and its processors";
            findings.push(finding(Warning, name(), problem, fix));
        }
    }
}
