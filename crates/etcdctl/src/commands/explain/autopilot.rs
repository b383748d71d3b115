//! The state of members that run with `--cluster-size`.

use etcd_autopilot::{State, Status};
use etcd_clientv3::Client;

use super::facts::{Asked, Facts};
use super::{Finding, Severity};
use crate::metrics;

/// Reads the status of the member at the endpoint of `client`, if its `metrics` show that it has an autopilot.
///
/// This is a plain HTTP request, because a member serves no gRPC before it has joined.
pub(super) async fn fetch(client: &Client, metrics: &str) -> Option<Status> {
    metrics::sum(metrics, "etcd_autopilot_cluster_size")?;
    serde_json::from_str(&client.page("/autopilot").await.ok()?).ok()
}

/// Returns a line about the size of the cluster, or an empty text if no member has an autopilot.
pub(super) fn summary(facts: &Facts) -> String {
    let status = facts.endpoints.iter().find_map(|asked| asked.autopilot.as_ref());
    status
        .map(|status| format!("Autopilot: {} of {} voters\n", status.voters, status.size))
        .unwrap_or_default()
}

/// Returns whether the member at an endpoint has not founded or joined a cluster yet.
pub(super) fn is_outside(asked: &Asked) -> bool {
    asked.autopilot.as_ref().is_some_and(|status| matches!(status.state, State::Empty | State::Retired))
}

/// Adds the reasons for which members wait. Voters that give the same reason share one finding.
pub(super) fn waits(facts: &Facts, findings: &mut Vec<Finding>) {
    for finding in facts.endpoints.iter().filter_map(|asked| wait(facts, asked)) {
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    }
}

fn wait(facts: &Facts, asked: &Asked) -> Option<Finding> {
    let Status { state, size, voters, waits_for, advice } = asked.autopilot.as_ref()?;
    let name = facts.name_at(asked);
    let (subject, situation) = match state {
        State::Empty => (name, "has no data yet".to_owned()),
        State::Retired => (name, "has data that it cannot use".to_owned()),
        State::Learner => (name, "has no vote yet".to_owned()),
        // After a lost quorum, the operator needs to know which members still have data.
        State::Voter if asked.is_waiting() => (name, "has data, but serves no clients".to_owned()),
        State::Voter => ("the autopilot".to_owned(), format!("counts {voters} of {size} voters")),
    };
    Some(Finding {
        severity: Severity::Warning,
        subject,
        problem: format!("{situation}, and waits: {}", waits_for.as_ref()?),
        fix: advice.as_deref().unwrap_or("wait; the autopilot continues by itself").to_owned(),
    })
}
