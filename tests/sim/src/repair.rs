//! Drives the rules for damage: a member fetches a database from a peer, or retires its id.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use etcd_membership::MemberId;
use etcd_recovery::{Circumstances, Damage, Donor, Part, Position, Remedy, Reply, Request, Step, WholeLog};
use etcd_wal::AnnounceError;
use etcd_wal::sim::Fault;

use crate::checks::{Outcome, Violation, require};
use crate::data_dir::{DataDir, Marker, WAL_DIR, WAL_OPTIONS, mark_of};
use crate::database::{Database, Transfer};
use crate::disk_steps::failed;
use crate::history::CLUSTER_ID;
use crate::life::TICK;
use crate::member::Stop;
use crate::recovery::Flaw;
use crate::start::log_error;
use crate::world::{SECOND, World};

impl World {
    /// Stops a member that has found damage, and leaves a marker for its next start.
    pub(crate) fn begin_repair(&mut self, site: u64, damage: &Damage) -> Outcome {
        let has_no_marker = self.setup.has(Flaw::NoMarker);
        let member = self.member(site);
        let is_true = member.harmed.is_some_and(|part| part == Part::Log || part == damage.part);
        require(is_true, Violation::FalseAlarm)?;
        let circumstances = Circumstances { has_peers: true, may_repair: true, has_autopilot: false };
        let marker = match circumstances.remedy(damage.part) {
            Remedy::Fetch => Marker::Corrupt,
            Remedy::Retire => Marker::Retired,
            remedy => panic!("{remedy:?} is not the remedy for {circumstances:?}"),
        };
        member.dir.marker = Some(marker).filter(|_| !has_no_marker);
        self.summary.retired += u64::from(marker == Marker::Retired);
        self.kill(site, 1);
        Ok(())
    }

    /// Asks all peers once for a database. `fault` makes an operation of the disk fail, counted from 0.
    pub(crate) fn fetch(&mut self, site: u64, fault: Option<(u64, Fault)>) -> Result<(), Stop> {
        let (now, time, has_limit) = (self.now, self.time(), !self.setup.has(Flaw::NoLimit));
        let member = self.member(site);
        if has_limit && !member.dir.repairs.allows(time) {
            member.restart_at = now + 3600 * SECOND;
            return Ok(());
        }
        member.restart_at = now + SECOND;
        member.set_fault(fault);
        let log = whole_log(&member.dir)?;
        let mut replies = Vec::new();
        for peer in self.peers_of(site) {
            match self.ask_for_database(site, peer, log)? {
                Ok(transfer) => return self.replace_database(site, peer, transfer),
                Err(reply) => replies.push((peer.to_string(), reply)),
            }
        }
        match Step::after(&replies) {
            Step::Wait(wait) => self.log(|| format!("member {site} waits: {wait}")),
            Step::Retire => return Err(Damage::log("no peer can send a database").into()),
            Step::Removed => return Err(Stop::Unwanted),
        }
        Ok(())
    }

    /// Returns the peers in the file of the floors, or else those in the flags.
    fn peers_of(&self, site: u64) -> Vec<u64> {
        let member = &self.members[&site];
        let first = || member.flags.members.members().cloned().collect();
        let members = member.dir.floors.load().map_or_else(first, |record| record.members);
        members.iter().map(|peer| peer.id.get()).filter(|peer| *peer != member.dir.id).collect()
    }

    fn ask_for_database(
        &mut self,
        site: u64,
        peer: u64,
        log: WholeLog,
    ) -> Result<Result<Transfer, Reply>, Violation> {
        if let Err(reply) = self.decide_request(site, peer, log) {
            return Ok(Err(reply));
        }
        let donor = self.member(peer);
        let live = donor.live.as_ref().expect("only a running member responds");
        let transfer = match live.state.transfer(&mut donor.dir.database) {
            Ok(transfer) => transfer,
            Err(damage) => {
                self.stop(peer, damage.into())?;
                return Ok(Err(Reply::Failed("the transfer has ended".to_owned())));
            }
        };
        let etcd_consensus::Position { index, term } = transfer.history.position;
        let fits = log.fits(Position { index, term });
        Ok(if fits { Ok(transfer) } else { Err(Reply::Failed("its database does not fit".to_owned())) })
    }

    fn decide_request(&self, site: u64, peer: u64, log: WholeLog) -> Result<(), Reply> {
        let other = self.reach(site, peer).ok_or_else(|| Reply::Failed("no response".to_owned()))?;
        if other.flags.is_go {
            return Err(Reply::Unsupported);
        }
        let is_confirmed = other.live.as_ref().is_some_and(|live| live.is_confirmed);
        let donor = Donor {
            id: MemberId::new(other.dir.id),
            cluster: &other.history().cluster,
            timeline: other.timeline(self.setup),
            applied: other.history().position.index,
            is_in_doubt: self.has_alarm && !is_confirmed && !self.setup.has(Flaw::DoubtfulDonor),
        };
        let member = &self.members[&site];
        let timeline = if self.setup.has(Flaw::AnyDonor) { other } else { member }.timeline(self.setup);
        let member_id = MemberId::new(member.dir.id);
        let request = Request { cluster_id: CLUSTER_ID, member_id, timeline, mark: log.mark, ticket: 0 };
        donor.decide(&request).map_err(Reply::Refused)
    }

    fn replace_database(&mut self, site: u64, peer: u64, transfer: Transfer) -> Result<(), Stop> {
        let (setup, now, time) = (self.setup, self.now, self.time());
        let (crashes, lineage) = (self.rng.chance(100), self.members[&peer].dir.lineage);
        self.log(|| format!("member {site} gets the database of {peer} at {:?}", transfer.history.position));
        let member = self.member(site);
        if !setup.has(Flaw::NoAnnouncement) && !announce(&member.dir, &transfer)? {
            return Ok(());
        }
        require(lineage == member.dir.lineage, Violation::MixedHistories)?;
        require(!transfer.history.has_drifted, Violation::SpreadDamage)?;
        if crashes {
            member.set_fault(None);
            return Err(Stop::Disk); // before the files are swapped
        }
        member.dir.repairs.record(time);
        member.dir.database = Database::received(setup.databases, transfer);
        (member.dir.marker, member.restart_at) = (None, now);
        member.harmed.take_if(|part| *part == Part::Database);
        self.summary.fetched += 1;
        Ok(())
    }

    fn time(&self) -> Duration {
        TICK.mul_f64(self.now as f64)
    }
}

fn whole_log(dir: &DataDir) -> Result<WholeLog, Stop> {
    let log = etcd_wal::read_only(&dir.disk, Path::new(WAL_DIR), u64::MAX).map_err(log_error)?;
    let mark = Position { index: log.mark.index, term: log.mark.term };
    let committed = log.entries.iter().rfind(|entry| entry.index <= log.hard_state.commit);
    let committed = committed.map_or(mark, |entry| Position { index: entry.index, term: entry.term });
    Ok(WholeLog { mark: mark.index, committed })
}

/// Tells the log of a new database. Returns whether the log can continue from it.
fn announce(dir: &DataDir, transfer: &Transfer) -> Result<bool, Stop> {
    let mark = mark_of(&transfer.history.metadata());
    match etcd_wal::announce(Arc::new(dir.disk.clone()), Path::new(WAL_DIR), WAL_OPTIONS, &mark) {
        Ok(()) => Ok(true),
        Err(AnnounceError::Open(error)) => Err(log_error(error)),
        Err(AnnounceError::Append(error)) => Err(failed(error)),
        Err(_) => Ok(false),
    }
}
