//! Decides what must happen before a member starts.

use etcd_convert::{Kind, Location};
use etcd_files::{At as _, FileError, exists};
use etcd_recovery::{Circumstances, Inventory, Remedy, State, Wait};
use etcd_storage::Snapshot;
use etcd_wal::FsDisk;

use super::Repair;
use crate::marker::{Finding, Marker};
use crate::{RepairError, commands};

/// The purpose of a start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Intent {
    /// The member continues with its files, or starts for the first time.
    Resume,
    /// The operator makes it the only member of a new cluster. So a retired id does not count, and no peer can help.
    Force,
    /// The cluster has removed it, and its autopilot joins with a new id. So its files do not matter any more.
    Rejoin,
}

/// The next step towards a running member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Plan {
    /// Start the member.
    Start,
    /// Start it without opening its log: the autopilot must get it a new id.
    Replace,
    /// Run a [`Fetch`](crate::Fetch), and ask again.
    Fetch,
    /// Call [`Repair::pause`], and ask again.
    Pause,
}

impl Repair {
    /// Looks for markers and missing files, and decides the next step. Syncs the marker that the step needs.
    ///
    /// # Errors
    /// [`RepairError::NeedsOperator`] if the member cannot repair itself, or if a file cannot be used.
    pub fn plan(&self, intent: Intent) -> Result<Plan, RepairError> {
        if self.memory.lock().is_disk_full {
            return Ok(Plan::Pause);
        }
        if intent == Intent::Rejoin {
            self.monitor.set(State::CatchingUp, None, None);
            return Ok(Plan::Start);
        }
        let location = &self.options.location;
        let corrupt = Marker::Corrupt.path(location);
        if intent == Intent::Force && exists(&corrupt)? && exists(&location.database)? {
            return Err(commands::forced_with(&corrupt));
        }
        let Some(finding) = self.finding(intent)? else { return Ok(Plan::Start) };
        let (plan, state) = match self.remedy(&finding, intent) {
            Remedy::GiveUp => return Err(commands::without_copy(&self.options, &finding)),
            Remedy::Refuse => return Err(commands::turned_off(&finding)),
            Remedy::Retire => {
                self.mark(&finding)?;
                return Err(commands::replace_by_hand(&self.options, &finding, &self.known()));
            }
            Remedy::Fetch => (Plan::Fetch, State::Fetching),
            Remedy::Replace => (Plan::Replace, State::Replacing),
        };
        self.mark(&finding)?;
        let is_allowed = self.is_allowed();
        self.monitor.set(state, Some(finding.part()), (!is_allowed).then_some(Wait::Limit));
        Ok(if is_allowed { plan } else { Plan::Pause })
    }

    pub(super) fn remedy(&self, finding: &Finding, intent: Intent) -> Remedy {
        let circumstances = Circumstances {
            has_peers: intent != Intent::Force && !self.known().peers.is_empty(),
            may_repair: self.options.may_repair,
            has_autopilot: self.options.has_autopilot,
        };
        circumstances.remedy(finding.part())
    }

    fn finding(&self, intent: Intent) -> Result<Option<Finding>, FileError> {
        let is_known = self.memory.lock().finding.is_some();
        if !is_known && let Some(finding) = self.examine(intent)? {
            self.adopt(finding);
        }
        Ok(self.memory.lock().finding.clone())
    }

    fn examine(&self, intent: Intent) -> Result<Option<Finding>, FileError> {
        let location = &self.options.location;
        // The start reports a directory that it cannot read, that it must not use, or that `etcdutl` has not finished.
        let (Ok(kind), Ok(has_log)) = (location.kind(), etcd_wal::exists(&FsDisk, &location.wal)) else {
            return Ok(None);
        };
        if exists(&location.unfinished().member)? && !exists(&location.member)? {
            return Ok(None);
        }
        let has_database = exists(&location.database)?;
        if self.options.has_autopilot && !has_log && !has_database {
            // The member draws a new id anyway.
            return Marker::remove_findings(location).map(|()| None);
        }
        if intent == Intent::Resume
            && let Some(finding) = Finding::load(location)?
        {
            return Ok(Some(finding));
        }
        let has_applied = !has_log && has_database && kind != Some(Kind::Go) && has_applied(location)?;
        let damage = Inventory { has_log, has_database, has_applied }.damage();
        Ok(damage.and_then(|damage| Finding::of(&damage.into())))
    }
}

fn has_applied(location: &Location) -> Result<bool, FileError> {
    match Snapshot::open(&location.database) {
        Ok(database) => Ok(database.consistent_index() > 0),
        // A first start never leaves a corrupt database.
        Err(error) if error.is_corruption() => Ok(true),
        Err(error) => Err(std::io::Error::other(error)).at("read", &location.database),
    }
}
