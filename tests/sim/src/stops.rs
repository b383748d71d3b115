//! The ways in which the process of a member ends.

use etcd_recovery::Damage;
use etcd_wal::sim::Fault;

use crate::checks::Outcome;
use crate::data_dir::Marker;
use crate::member::Stop;
use crate::network::Packet;
use crate::recovery::Flaw;
use crate::world::World;

/// The ways in which a disk fails. A power failure is the most frequent one.
pub(crate) const FAULTS: [Fault; 5] =
    [Fault::PowerLoss, Fault::PowerLoss, Fault::Io, Fault::Short, Fault::NoSpace];

/// The restart time of members that stay down until the faults end.
pub(crate) const NEVER: u64 = 1 << 50;

impl World {
    /// Crashes a member: usually by a power failure, otherwise only its process.
    pub(crate) fn crash(&mut self, site: u64, restart_in: u64) {
        self.summary.crashes += 1;
        if self.rng.chance(800) {
            return self.lose_power(site, restart_in);
        }
        self.member(site).write_unsynced();
        self.kill(site, restart_in);
    }

    /// Lets the power of all members fail at once.
    pub(crate) fn black_out(&mut self) {
        self.summary.blackouts += 1;
        for site in self.sites() {
            self.summary.crashes += u64::from(self.live(site).is_some());
            self.member(site).write_unsynced();
            let restart_in = 1 + self.rng.below(30);
            self.lose_power(site, restart_in);
        }
    }

    /// Ends a process after one of its steps has failed.
    pub(crate) fn stop(&mut self, site: u64, stop: Stop) -> Outcome {
        self.log(|| format!("member {site} stops: {stop:?}"));
        match stop {
            Stop::Disk => self.fail(site)?,
            Stop::Damage(damage) => self.begin_repair(site, &damage)?,
            Stop::Unwanted => {
                self.member(site).dir.marker = Some(Marker::Unwanted);
                self.kill(site, NEVER);
            }
            Stop::Violation(violation) => return Err(violation),
        }
        Ok(())
    }

    pub(crate) fn lose_power(&mut self, site: u64, restart_in: u64) {
        let seed = self.rng.next();
        self.go_down(site, Some(seed), restart_in);
    }

    /// Ends only the process. What it has written is still in the memory of the operating system.
    pub(crate) fn kill(&mut self, site: u64, restart_in: u64) {
        self.go_down(site, None, restart_in);
    }

    /// Reports to most members that a process has ended. It may still run, or have been started again.
    pub(crate) fn report_ended(&mut self, about: u64) {
        for to in self.sites().into_iter().filter(|site| *site != about) {
            if self.rng.chance(700) {
                self.network.send(self.now, Packet::Ended { to, about }, &mut self.rng);
            }
        }
    }

    /// Stops a member whose disk or power has failed.
    fn fail(&mut self, site: u64) -> Outcome {
        match self.member(site).fault.take() {
            Some(Fault::PowerLoss) | None => {
                self.summary.crashes += 1;
                self.lose_power(site, 5);
            }
            Some(Fault::NoSpace) if self.setup.has(Flaw::FullDiskIsDamage) => {
                self.begin_repair(site, &Damage::log("the disk is full"))?;
            }
            Some(_) => {
                self.summary.disk_errors += 1;
                self.kill(site, 5);
            }
        }
        Ok(())
    }

    fn go_down(&mut self, site: u64, power: Option<u64>, restart_in: u64) {
        self.log(|| format!("member {site} goes down, power lost: {}", power.is_some()));
        let now = self.now;
        let member = self.member(site);
        member.crash(power, now);
        member.restart_at = now + restart_in;
        self.report_ended(site);
    }
}
