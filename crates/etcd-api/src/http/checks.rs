//! `GET /livez` and `/readyz`. Each check also has a path of its own.
//!
//! Source: etcd `server/etcdserver/api/etcdhttp/health.go` (3.6 and later).

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::extract::{Query, State};
use axum::response::Response;
use axum::routing::any;
use bytes::Bytes;
use etcd_proto::etcdserverpb::{AlarmType, RangeRequest};
use http::{Method, StatusCode};
use tracing::{error, warn};

use super::{not_allowed, text};
use crate::grpc::Shared;
use crate::replica::complete;
use crate::{Caller, Error};

/// A health check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Check {
    DataCorruption,
    SerializableRead,
    LinearizableRead,
    NonLearner,
}

impl Check {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::DataCorruption => "data_corruption",
            Self::SerializableRead => "serializable_read",
            Self::LinearizableRead => "linearizable_read",
            Self::NonLearner => "non_learner",
        }
    }

    async fn run(self, shared: &Shared) -> Result<(), String> {
        match self {
            Self::DataCorruption => {
                let corrupt = |alarm: i32| alarm == AlarmType::Corrupt as i32;
                let found = shared.replica.alarms().iter().any(|alarm| corrupt(alarm.alarm));
                if found { Err("alarm activated: CORRUPT".to_owned()) } else { Ok(()) }
            }
            Self::SerializableRead => read(shared, true).await.map_err(|error| error.to_string()),
            Self::LinearizableRead => read(shared, false).await.map_err(|error| error.to_string()),
            Self::NonLearner if shared.replica.member_view().is_learner => {
                Err("not supported for learner".to_owned())
            }
            Self::NonLearner => Ok(()),
        }
    }
}

/// Reads any key, to check that reads are handled. Unless the read is `serializable`, it first waits for the log: in
/// Go's etcd, a log that hangs blocks such reads, and probes rely on that.
pub(super) async fn read(shared: &Shared, serializable: bool) -> Result<(), Error> {
    let request = RangeRequest {
        key: Bytes::from_static(b"\0"),
        limit: 1,
        keys_only: true,
        serializable,
        ..RangeRequest::default()
    };
    let read = async {
        if !serializable {
            shared.replica.log_synced().await;
        }
        complete(shared.replica.range(&Caller::Anonymous, request)).await
    };
    match tokio::time::timeout(shared.options.health_timeout, read).await {
        // Health requests have no user. If a read is refused for this reason, the replica works.
        Ok(Ok(_) | Err(Error::UserEmpty | Error::PermissionDenied)) => Ok(()),
        Ok(Err(error)) => Err(error),
        Err(_) => Err(Error::Timeout),
    }
}

/// A path, and its checks in the order of the output.
struct Probe {
    kind: &'static str,
    checks: &'static [Check],
}

const LIVEZ: Probe = Probe { kind: "livez", checks: &[Check::SerializableRead] };
const READYZ: Probe = Probe {
    kind: "readyz",
    checks: &[Check::DataCorruption, Check::SerializableRead, Check::LinearizableRead, Check::NonLearner],
};

/// Returns the routes of both paths and of each check.
pub(super) fn routes() -> Router<Arc<Shared>> {
    let mut router = Router::new();
    for probe in [&LIVEZ, &READYZ] {
        let root = format!("/{}", probe.kind);
        for check in probe.checks {
            let path = format!("{root}/{}", check.name());
            let check = std::slice::from_ref(check);
            router = router.route(
                &path,
                any(move |state, method, query| handle(state, method, query, probe, check, false)),
            );
        }
        router = router.route(
            &root,
            any(move |state, method, query| handle(state, method, query, probe, probe.checks, true)),
        );
    }
    router
}

async fn handle(
    State(shared): State<Arc<Shared>>,
    method: Method,
    Query(query): Query<Vec<(String, String)>>,
    probe: &'static Probe,
    checks: &'static [Check],
    may_exclude: bool,
) -> Response {
    if method != Method::GET {
        return not_allowed();
    }
    let mut excluded: BTreeSet<&str> = query
        .iter()
        .filter(|(name, value)| may_exclude && name == "exclude" && !value.is_empty())
        .map(|(_, value)| value.as_str())
        .collect();
    let mut report = String::new();
    let mut is_well = true;
    for check in checks {
        if excluded.remove(check.name()) {
            continue;
        }
        let outcome = check.run(&shared).await;
        shared.metrics.count_check(probe.kind, check.name(), outcome.is_ok());
        match outcome {
            Ok(()) => report.push_str(&format!("[+]{} ok\n", check.name())),
            Err(reason) => {
                is_well = false;
                report.push_str(&format!("[-]{} failed: {reason}\n", check.name()));
            }
        }
    }
    if !excluded.is_empty() {
        warn!(probe = probe.kind, unknown = ?excluded, "some health checks cannot be excluded");
    }
    if !is_well {
        report.extend(shared.replica.diagnosis().map(|line| line + "\n"));
        error!(probe = probe.kind, reason = report, "Health check error");
        return text(StatusCode::SERVICE_UNAVAILABLE, &(report + "\n"));
    }
    let is_verbose = query.iter().any(|(name, _)| name == "verbose");
    text(StatusCode::OK, &if is_verbose { report + "ok\n" } else { "ok\n".to_owned() })
}
