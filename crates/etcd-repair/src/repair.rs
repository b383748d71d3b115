//! The state of a repair between the starts of a member.

mod plan;

use std::sync::Arc;
use std::time::{Duration, Instant};

use etcd_files::{FileError, exists, remove_durably};
use etcd_membership::{Member, MemberId};
use etcd_recovery::{Fault, Part, Remedy, State, Wait};
use etcd_telemetry::with_causes;
use parking_lot::Mutex;
use tracing::{error, info, warn};

use crate::known::Known;
use crate::marker::{Finding, Marker};
use crate::room::Backoff;
use crate::{Monitor, Options, history, kept, room};
pub use plan::{Intent, Plan};

/// The interval at which a member at its limit of repairs reads their times again.
const LIMIT_POLL: Duration = Duration::from_millis(500);

/// Leads a member from a fault to its next start. Clones share the state. The crate's documentation has the order of
/// the calls. They block for small files, unless they are `async`.
#[derive(Debug, Clone)]
pub struct Repair {
    options: Arc<Options>,
    monitor: Monitor,
    memory: Arc<Mutex<Memory>>,
}

#[derive(Debug, Default)]
struct Memory {
    /// It may have no marker, because the disk is full, or because no file must change.
    finding: Option<Finding>,
    /// The cluster at the time of the finding.
    known: Option<Known>,
    is_disk_full: bool,
    backoff: Backoff,
}

impl Repair {
    /// Reads the times of earlier repairs. Changes nothing.
    pub fn new(options: Options) -> Self {
        let monitor = Monitor::new(history::load(&options.location));
        Self { options: Arc::new(options), monitor, memory: Arc::default() }
    }

    /// Returns the status and the metrics.
    pub const fn monitor(&self) -> &Monitor {
        &self.monitor
    }

    /// Logs and counts a fault. The next [plan](Self::plan) deals with it.
    pub fn note(&self, fault: &Fault) {
        if let Some(finding) = Finding::of(fault) {
            return self.adopt(finding);
        }
        error!(error = %fault, "the disk is full; this member waits for room");
        self.monitor.count_full_disk();
        self.memory.lock().is_disk_full = true;
        self.monitor.set(State::DiskFull, self.corrupt_part(), Some(Wait::DiskFull));
    }

    /// Like [`Self::note`], for the running member `id`. It syncs the marker at once, because the process may end next.
    pub fn record(&self, fault: &Fault, id: MemberId, members: &[Member]) {
        self.note(fault);
        let Some(finding) = Finding::of(fault) else { return };
        self.memory.lock().known = Some(Known::of(&self.options, id, members));
        if !matches!(self.remedy(&finding, Intent::Resume), Remedy::GiveUp | Remedy::Refuse)
            && let Err(error) = self.mark(&finding)
        {
            warn!(error = with_causes(&error), "cannot store the marker of the corruption yet");
        }
    }

    /// Waits after [`Plan::Pause`], until the disk has room, or until another repair is allowed.
    pub async fn pause(&self) {
        if self.memory.lock().is_disk_full {
            return self.wait_for_room().await;
        }
        while !self.is_allowed() {
            tokio::time::sleep(LIMIT_POLL).await;
        }
    }

    /// Records that the log and the database are open, after this plan and intent. Call it before Raft starts.
    ///
    /// # Errors
    /// If a file cannot be written. Raft must not start then.
    pub fn opened(&self, plan: Plan, intent: Intent) -> Result<(), FileError> {
        if plan == Plan::Start && intent == Intent::Resume {
            return Ok(());
        }
        // The member has a new id, or a new timeline. Earlier findings are not about it.
        *self.memory.lock() = Memory::default();
        Marker::remove_findings(&self.options.location)?;
        if plan == Plan::Replace {
            self.monitor.set_history(history::record(&self.options.location)?);
            self.monitor.set(State::CatchingUp, None, None);
            self.count_repair(Part::Log);
        }
        Ok(())
    }

    /// Records that the member serves clients. Returns whether a repair must still be [completed](Self::complete).
    pub fn serving(&self) -> bool {
        self.monitor.set(State::Healthy, None, None);
        exists(&Marker::Repaired.path(&self.options.location)).unwrap_or(false)
    }

    /// Deletes the corrupt database, which may take a while. After a failure, the next start tries it again.
    pub fn complete(&self) {
        let location = &self.options.location;
        match kept::delete(location).and_then(|()| remove_durably(&Marker::Repaired.path(location))) {
            Ok(()) => self.count_repair(Part::Database),
            Err(error) => warn!(error = with_causes(&error), "cannot delete the corrupt database"),
        }
    }

    pub(crate) fn options(&self) -> &Options {
        &self.options
    }

    pub(crate) fn known(&self) -> Known {
        self.memory.lock().known.get_or_insert_with(|| Known::load(&self.options)).clone()
    }

    /// Records that the corrupt database is gone.
    pub(crate) fn forget_finding(&self) {
        let mut memory = self.memory.lock();
        (memory.finding, memory.known) = (None, None);
        self.monitor.set(State::CatchingUp, Some(Part::Database), None);
    }

    /// Records that no peer can ever send a database.
    pub(crate) fn give_up_id(&self) {
        if let Some(finding) = &mut self.memory.lock().finding {
            finding.marker = Marker::Retired;
            finding.reason += "; no peer can send a database, because all are Go's etcd or an older release";
        }
    }

    fn adopt(&self, finding: Finding) {
        error!(part = finding.part().label(), detail = finding.reason, "found corruption");
        self.monitor.count_corruption(finding.part());
        let mut memory = self.memory.lock();
        if memory.finding.as_ref().is_none_or(|old| old.marker < finding.marker) {
            memory.finding = Some(finding);
        }
    }

    fn mark(&self, finding: &Finding) -> Result<(), FileError> {
        if finding.store(&self.options.location)? && finding.part() == Part::Log {
            error!(reason = finding.reason, "retired the id of this member");
        }
        Ok(())
    }

    fn corrupt_part(&self) -> Option<Part> {
        self.memory.lock().finding.as_ref().map(Finding::part)
    }

    /// Reads the file each time: the operator may have deleted it.
    fn is_allowed(&self) -> bool {
        let repairs = history::load(&self.options.location);
        let is_allowed = repairs.allows(history::now());
        self.monitor.set_history(repairs);
        is_allowed
    }

    async fn wait_for_room(&self) {
        let pause = self.memory.lock().backoff.next(Instant::now());
        tokio::time::sleep(pause).await;
        room::wait(&self.options.location).await;
        info!("the disk has room again");
        self.monitor.set(State::CatchingUp, self.corrupt_part(), None);
        let mut memory = self.memory.lock();
        memory.is_disk_full = false;
        memory.backoff.resume(Instant::now());
    }

    fn count_repair(&self, part: Part) {
        self.monitor.count_repair(part);
        info!(part = part.label(), "completed the repair");
    }
}
