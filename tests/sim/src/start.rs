//! The start of a member.

use std::collections::{BTreeMap, VecDeque};

use etcd_consensus::{Core, CoreOptions, LoadError, Position, ReadBarrier, RecoveredLog};
use etcd_membership::{OriginId, Timeline};
use etcd_recovery::{Damage, Inventory};
use etcd_wal::sim::Fault;
use etcd_wal::{OpenError, Wal};

use crate::checks::Outcome;
use crate::data_dir::{Marker, mark_of};
use crate::disk_steps::failed;
use crate::floors::Keeper;
use crate::member::{Live, Member, Stop};
use crate::recovery::{Flaw, flaw};
use crate::setup::Setup;
use crate::stops::{FAULTS, NEVER};
use crate::timeline::awaits_first_request;
use crate::world::World;

/// The disk fails this many times more often during a start than during a later step.
const START_FAULTS: u64 = 20;

impl World {
    /// Starts a member, or lets it continue its repair.
    pub(crate) fn start(&mut self, site: u64) -> Outcome {
        let fails = self.rng.chance(START_FAULTS * self.disk);
        let fault = if fails { self.rng.pick(&FAULTS) } else { None };
        let fault = fault.map(|fault| (self.rng.below(8), fault));
        let (seed, setup) = (self.rng.next(), self.setup);
        let started = match self.member(site).dir.marker {
            Some(Marker::Retired | Marker::Unwanted) => {
                self.member(site).restart_at = NEVER;
                return Ok(());
            }
            Some(Marker::Corrupt) => self.fetch(site, fault),
            None => {
                self.log(|| format!("member {site} starts"));
                self.member(site).start(setup, seed, fault)
            }
        };
        match started {
            Ok(()) => self.member(site).set_fault(None),
            Err(stop) => self.stop(site, stop)?,
        }
        Ok(())
    }
}

impl Member {
    /// Starts from the files. `fault` makes an operation of the disk fail, counted from 0.
    fn start(&mut self, setup: Setup, seed: u64, fault: Option<(u64, Fault)>) -> Result<(), Stop> {
        self.starts += 1;
        self.prepare()?;
        self.set_fault(fault);
        let state = self.dir.database.open()?;
        let (mut wal, log) = self.open_log(setup)?;
        let keeper = Keeper::new(self, &log, setup, seed);
        let awaits_first_request = awaits_first_request(self, &log);
        let core = Core::new(core_options(self.dir.id, seed), log).map_err(|error| match error {
            LoadError::Behind { .. } | LoadError::Diverged { .. } => Damage::database(error.to_string()),
            error => panic!("member {}: {error}", self.site),
        })?;
        if let Some(mark) = core.restarts_at() {
            wal.save_mark(&mark_of(mark)).map_err(failed)?;
            wal.append(&[], Some(&core.hard_state()), true).map_err(failed)?;
        }
        self.live = Some(Live {
            core,
            scrubber: wal.scrubber(),
            wal,
            state,
            keeper,
            barrier: ReadBarrier::new(self.starts << 32, 5),
            log_jobs: VecDeque::new(),
            apply_jobs: VecDeque::new(),
            installing: None,
            received: BTreeMap::new(),
            waiting: Vec::new(),
            awaits_first_request,
            is_confirmed: false,
        });
        Ok(())
    }

    /// Looks for missing files, and creates the log if this seems to be the first start.
    fn prepare(&mut self) -> Result<(), Damage> {
        let dir = &mut self.dir;
        let inventory = Inventory {
            has_log: !dir.segments().is_empty(),
            has_database: dir.database.has_file,
            has_applied: dir.database.history.position.index > 0,
        };
        inventory.damage().map_or(Ok(()), Err)?;
        if inventory.has_log {
            return Ok(());
        }
        if !self.flags.is_founder {
            dir.create_log();
            return Ok(());
        }
        dir.database.history.conf_state = dir.found_log(&self.flags.members).1.conf_state;
        dir.timeline = Timeline::starting_from(OriginId::EMPTY);
        Ok(())
    }

    fn open_log(&self, setup: Setup) -> Result<(Wal, RecoveredLog), Stop> {
        if setup.has(Flaw::CutAtDamage) {
            flaw::cut_at_damage(&self.dir);
        }
        let (wal, found) = self.dir.open_log().map_err(log_error)?;
        if setup.has(Flaw::TornIsDamage) && found.repaired.is_some() {
            return Err(Damage::log("its tail is torn").into());
        }
        let history = &self.dir.database.history;
        let log = RecoveredLog {
            mark: Position { index: found.mark.index, term: found.mark.term },
            entries: found.entries,
            hard_state: found.hard_state,
            applied: history.position,
            conf_state: history.conf_state.clone(),
        };
        Ok((wal, log))
    }
}

/// Tells damage from a failed operation of the disk.
pub(crate) fn log_error(error: OpenError) -> Stop {
    match error {
        _ if error.is_corruption() => Damage::log(error.to_string()).into(),
        OpenError::NotFound { .. } => Damage::log(error.to_string()).into(),
        OpenError::NoMark { .. } => Damage::database(error.to_string()).into(),
        OpenError::Io { .. } | OpenError::NoSpace { .. } => Stop::Disk,
        _ => panic!("the log cannot be opened: {error}"),
    }
}

/// The limits are low, so that short runs reach them.
fn core_options(id: u64, seed: u64) -> CoreOptions {
    CoreOptions {
        max_message_bytes: 4096,
        max_inflight: 8,
        max_committed_bytes: 2048,
        max_unapplied_bytes: 16 << 10,
        ..CoreOptions::new(id, seed)
    }
}
