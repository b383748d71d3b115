//! Checks, starts and ends downgrades of the cluster.
//!
//! # Source
//! etcd `server/etcdserver/v3_server.go` downgradeValidate and following, `server/etcdserver/version/manager.go`.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use etcd_api::Error;
use etcd_apply::{Downgrade, Request};
use etcd_membership::ClusterVersion;
use etcd_proto::etcdserverpb::downgrade_request::DowngradeAction;
use etcd_proto::membershippb::{ClusterVersionSetRequest, DowngradeInfoSetRequest};
use tracing::{info, warn};

use super::VersionManager;

impl VersionManager {
    /// Checks, starts or cancels a downgrade. Returns the cluster version.
    ///
    /// If there is no downgrade, canceling succeeds, as in etcd 3.6 and later. Canceling also raises the cluster
    /// version to the highest one that all members support. Nothing else raises it, so older members can return until
    /// then.
    pub(crate) async fn decide_downgrade(
        &self,
        action: DowngradeAction,
        version: &str,
    ) -> Result<String, Error> {
        if action == DowngradeAction::Cancel {
            match self.cancel_downgrade().await {
                Ok(()) | Err(Error::NoInflightDowngrade) => {}
                Err(error) => return Err(error),
            }
            self.raise_cluster_version().await?;
        } else {
            let target: ClusterVersion = version.parse().map_err(|_| Error::WrongDowngradeVersionFormat)?;
            // The decision must be based on the latest state of the cluster. This member may be behind.
            self.log.barrier(false).await?;
            check(self.log.cluster.get().version(), &self.downgrade.get(), target)?;
            if action == DowngradeAction::Enable {
                self.set_downgrade(Some(target)).await?;
            }
        }
        let now = self.log.cluster.get().version().ok_or(Error::ClusterVersionUnavailable)?;
        Ok(now.short())
    }

    /// Cancels the current downgrade.
    async fn cancel_downgrade(&self) -> Result<(), Error> {
        self.log.barrier(false).await?;
        if !self.downgrade.get().enabled {
            return Err(Error::NoInflightDowngrade);
        }
        self.set_downgrade(None).await
    }

    /// Raises the cluster version to the highest one that all members support. If a member does not respond, the
    /// version does not change.
    async fn raise_cluster_version(&self) -> Result<(), Error> {
        let cluster = self.log.cluster.get();
        let Some(members) = self.of_all(&cluster).await else {
            warn!("the cluster version cannot rise: a member does not respond");
            return Ok(());
        };
        let highest = members.into_iter().map(|member| member.own.cluster()).min();
        let (Some(now), Some(highest)) = (cluster.version(), highest) else { return Ok(()) };
        if now >= highest {
            return Ok(());
        }
        let request = ClusterVersionSetRequest { ver: highest.to_string() };
        self.log.propose(None, Request::ClusterVersionSet(request)).await?;
        warn!(from = %now, to = %highest, "raised the cluster version; older versions of etcd cannot join any more");
        Ok(())
    }

    /// Ends a downgrade when all members have the target version. The leader checks this every `interval`. Runs until
    /// dropped.
    ///
    /// # Source
    /// etcd `server/etcdserver/version/monitor.go`, `CancelDowngradeIfNeeded`.
    pub(crate) async fn end_downgrades(self: Arc<Self>, interval: Duration) -> Infallible {
        loop {
            tokio::time::sleep(interval).await;
            let Some(target) = self.downgrade.get().target().filter(|_| self.log.is_leader()) else {
                continue;
            };
            let cluster = self.log.cluster.get();
            let found = self.of_all(&cluster).await;
            let is_complete =
                found.is_some_and(|found| found.iter().all(|member| member.reported.cluster() == target));
            if cluster.version() != Some(target) || !is_complete {
                continue;
            }
            match self.cancel_downgrade().await {
                Ok(()) => info!(version = %target, "the cluster has been downgraded"),
                Err(error) => warn!(%error, "failed to cancel downgrade"),
            }
        }
    }

    /// Returns whether a downgrade is in progress, after a read barrier.
    pub(crate) async fn is_downgrading(&self) -> Result<bool, Error> {
        self.log.barrier(false).await?;
        Ok(self.downgrade.get().enabled)
    }

    async fn set_downgrade(&self, target: Option<ClusterVersion>) -> Result<(), Error> {
        let ver = target.map(|target| target.to_string()).unwrap_or_default();
        let request = DowngradeInfoSetRequest { enabled: target.is_some(), ver };
        self.log.propose(None, Request::DowngradeInfoSet(request)).await.map(drop)
    }
}

/// Checks that a cluster of version `now` can be downgraded to `target`.
fn check(now: Option<ClusterVersion>, current: &Downgrade, target: ClusterVersion) -> Result<(), Error> {
    let now = now.ok_or(Error::ClusterVersionUnavailable)?;
    if now.downgrade_target() != Some(target) {
        return Err(Error::InvalidDowngradeTargetVersion);
    }
    if current.enabled {
        return Err(Error::DowngradeInProcess);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_downgrade_goes_one_minor_version_down_and_one_at_a_time() {
        let (none, one) = (Downgrade::default(), Downgrade { target: "3.6.0".into(), enabled: true });
        let version = |text: &str| text.parse::<ClusterVersion>().ok();
        let table = [
            (None, &none, "3.6.0", Err(Error::ClusterVersionUnavailable)),
            (version("3.7.0"), &none, "3.6.0", Ok(())),
            (version("3.7.0"), &none, "3.6", Ok(())),
            (version("3.7.0"), &none, "3.7.0", Err(Error::InvalidDowngradeTargetVersion)),
            (version("3.7.0"), &none, "3.5.0", Err(Error::InvalidDowngradeTargetVersion)),
            (version("3.7.0"), &none, "2.6.0", Err(Error::InvalidDowngradeTargetVersion)),
            (version("3.0.0"), &none, "2.9.0", Err(Error::InvalidDowngradeTargetVersion)),
            (version("3.7.0"), &one, "3.6.0", Err(Error::DowngradeInProcess)),
        ];
        for (now, current, target, want) in table {
            let target = target.parse().unwrap_or_else(|error| unreachable!("{error}"));
            assert_eq!(check(now, current, target), want, "{now:?} {current:?} {target}");
        }
    }
}
