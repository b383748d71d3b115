//! Corruption, repairs and full disks.
//!
//! No advice deletes a file: a corrupt member may still have the only copy of the last writes.

use etcd_clientv3::Client;
use etcd_recovery::{STATUS_PATH, State, Status};

use super::facts::{Asked, Facts};
use super::{Finding, Severity};
use crate::metrics;

/// Problems that a metric above 0 shows: its name, the problem and the fix.
const BY_METRIC: [(&str, &str, &str); 3] = [
    (
        "etcd_scrub_overdue_seconds",
        "is late with its scrub, so corruption may stay unnoticed",
        "check its disk and its log; if the disk is only busy, increase --scrub-interval",
    ),
    (
        "etcd_server_duplicate_id_checks_total",
        "has met another process with its id since its start",
        "keep this member, and stop the process that runs with a copy of its data directory; see \"Two members have \
         one id\" in docs/recovery.md",
    ),
    (
        "etcd_server_floors_refused_peers",
        "has a shorter log than a peer remembers, so they exchange no messages",
        "keep all data directories, because either side may have the only copy of writes; see \"Members with \
         different histories\" in docs/recovery.md",
    ),
];

/// Reads the status of the member at the endpoint of `client`, if its `metrics` show that it has one.
///
/// This is a plain HTTP request, because a member serves no gRPC during a repair.
pub(super) async fn fetch(client: &Client, metrics: &str) -> Option<Status> {
    metrics::sum(metrics, "etcd_recovery_repairing")?;
    serde_json::from_str(&client.page(STATUS_PATH).await.ok()?).ok()
}

pub(super) fn disks(facts: &Facts, findings: &mut Vec<Finding>) {
    for asked in &facts.endpoints {
        let page = asked.metrics.as_deref().unwrap_or_default();
        let shown =
            BY_METRIC.iter().filter(|(name, ..)| metrics::sum(page, name).is_some_and(|value| value > 0.0));
        let shown =
            shown.map(|(_, problem, fix)| (Severity::Warning, (*problem).to_owned(), (*fix).to_owned()));
        for (severity, problem, fix) in repair(asked).into_iter().chain(shown) {
            let finding = Finding { severity, subject: facts.name_at(asked), problem, fix };
            // A member can have several endpoints.
            if !findings.contains(&finding) {
                findings.push(finding);
            }
        }
    }
}

/// Returns the severity, the problem and the fix.
fn repair(asked: &Asked) -> Option<(Severity, String, String)> {
    let Status { state, corrupt, waits_for, advice, recent_repairs } = asked.recovery.as_ref()?;
    let part = corrupt.map_or("disk", |part| part.label());
    let problem = match state {
        State::Healthy if *recent_repairs == 0 => return None,
        State::Healthy => {
            let problem =
                format!("has found corruption and repaired itself; repairs within a day: {recent_repairs}");
            let fix = "check its disk and its memory; its log says what was corrupt";
            return Some((Severity::Warning, problem, fix.to_owned()));
        }
        State::Fetching => format!("has a corrupt {part}, and needs a copy from a peer"),
        State::Replacing => format!("has a corrupt {part}, and joins again with a new id"),
        State::CatchingUp => "has replaced its corrupt database, and is catching up".to_owned(),
        State::DiskFull => "has stopped writing".to_owned(),
    };
    let fix = format!("keep its files; {}", advice.as_deref().unwrap_or("the repair continues by itself"));
    Some(match waits_for {
        Some(reason) => (Severity::Critical, format!("{problem}: {reason}"), fix),
        None => (Severity::Warning, problem, fix),
    })
}
