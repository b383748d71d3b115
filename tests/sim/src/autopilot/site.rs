//! A site: one address with a disk, at which a process may run.

use std::time::Duration;

use etcd_autopilot::{Bar, Newcomer, OldData, Reply, Settings, Size, Status, Step, Timings, draw_id};
use etcd_membership::MemberId;

use super::checks::Event;
use super::flaw::{self, Flaw};
use super::log::Log;
use super::member::Raft;
use super::network::Packet;
use super::newcomer::NewcomerDriver;
use super::pilot::{PilotDriver, view};
use super::world::Env;

/// A former self is replaced after 10 ticks, a surplus voter is removed after 120, and a stuck learner after 600.
const TIMINGS: Timings = Timings { stabilization: Duration::from_secs(2), remove_dead_after: None };

pub(super) struct Site {
    pub(super) host: Host,
    pub(super) disk: Disk,
    pub(super) process: Option<Process>,
    /// The process is frozen until this time. Its packets wait.
    pub(super) paused_until: u64,
}

/// The settings and surroundings of a process.
pub(super) struct Host {
    pub(super) index: usize,
    pub(super) settings: Settings,
    pub(super) seeds: Vec<usize>,
    pub(super) bar: Option<Bar>,
    /// Whether the process is Go's etcd, which has no autopilot.
    pub(super) is_go: bool,
    /// Whether the member gets heartbeats, but no entries and no snapshots.
    pub(super) is_starved: bool,
    /// The members to which its transport is connected.
    pub(super) connected: Vec<MemberId>,
}

#[derive(Default)]
pub(super) struct Disk {
    /// An id that has no log yet.
    pub(super) unused_id: Option<MemberId>,
    pub(super) log: Option<Log>,
    /// Whether the files of a former self are kept.
    pub(super) has_old_files: bool,
}

pub(super) enum Process {
    Newcomer(Box<NewcomerDriver>),
    /// Go's etcd has no pilot.
    Member(Box<Raft>, Option<Box<PilotDriver>>),
}

pub(super) fn url_of(site: usize) -> String {
    format!("http://site:{site}")
}

pub(super) fn site_of(peer_urls: &[String]) -> usize {
    peer_urls[0].rsplit(':').next().and_then(|port| port.parse().ok()).expect("the URL of a site")
}

pub(super) fn size(voters: usize) -> Size {
    Size::try_from(voters as u64).expect("an odd size")
}

impl Site {
    pub(super) fn new(index: usize) -> Self {
        let settings = Settings {
            timings: TIMINGS,
            ..Settings::new(&format!("m{index}"), vec![url_of(index)], size(1))
        };
        let (seeds, connected) = Default::default();
        let host = Host { index, settings, seeds, bar: None, is_go: false, is_starved: false, connected };
        Self { host, disk: Disk::default(), process: None, paused_until: 0 }
    }

    /// Starts a process from the disk.
    pub(super) fn start(&mut self, env: &mut Env) {
        // A member that knows no peers would never learn of its removal, so it begins again with a new id.
        self.disk.log.take_if(|log| log.is_empty() && env.flaw != Some(Flaw::KeptEmptyLog));
        self.paused_until = 0;
        self.run(env, Vec::new());
    }

    fn run(&mut self, env: &mut Env, first_peers: Vec<usize>) {
        self.process = Some(match &self.disk.log {
            Some(log) => {
                let pilot = (!self.host.is_go).then(|| Box::new(PilotDriver::new(log)));
                Process::Member(Box::new(Raft::start(log, first_peers, env)), pilot)
            }
            None => {
                let id = *self.disk.unused_id.get_or_insert_with(|| draw_id(env.rng.next()));
                env.homes.insert(id, self.host.index);
                Process::Newcomer(Box::new(NewcomerDriver::new(Newcomer::new(id))))
            }
        });
    }

    /// Returns the Raft state and the log of a running member.
    pub(super) fn member(&self) -> Option<(&Raft, &Log)> {
        match &self.process {
            Some(Process::Member(raft, _)) => Some((raft, self.disk.log.as_ref()?)),
            _ => None,
        }
    }

    /// Returns the status of the autopilot, if one runs.
    pub(super) fn status(&self, now: u64) -> Option<Status> {
        match self.process.as_ref()? {
            Process::Newcomer(driver) => Some(driver.decider.status(&self.host.settings)),
            Process::Member(raft, pilot) => {
                Some(pilot.as_ref()?.decider.status(&view(&self.host, self.disk.log.as_ref()?, raft, now)))
            }
        }
    }

    pub(super) fn tick(&mut self, env: &mut Env) {
        match (&mut self.process, &mut self.disk.log) {
            (Some(Process::Member(raft, _)), Some(_)) if raft.is_removed => self.retire(env),
            (Some(Process::Member(raft, pilot)), Some(log)) => {
                raft.tick(&self.host, log, env);
                if let Some(pilot) = pilot {
                    pilot.tick(&self.host, log, raft, env);
                    log.roster = pilot.decider.roster();
                }
                raft.completed.clear();
                raft.drain(&self.host, log, env);
                self.disk.has_old_files &= !log.machine.conf_state.voters.contains(&log.id.get());
            }
            (Some(Process::Newcomer(driver)), _) if driver.needs_new_id => {
                self.disk.unused_id = None;
                self.start(env);
            }
            (Some(Process::Newcomer(driver)), _) => {
                if let Some(step) = driver.tick(&self.host, self.disk.has_old_files, env) {
                    self.take_step(step, env);
                }
            }
            _ => {}
        }
    }

    pub(super) fn receive(&mut self, env: &mut Env, from: usize, packet: Packet) {
        let own = self.host.index;
        match (packet, &mut self.process, &mut self.disk.log) {
            (Packet::Probe(tag), ..) => _ = env.send(own, from, Packet::Reply(tag, self.reply(env.now))),
            (Packet::Raft(envelope), Some(Process::Member(raft, _)), Some(log)) => {
                raft.receive(&self.host, log, env, from, *envelope);
            }
            (Packet::Dial(id), Some(Process::Member(..)), Some(log))
                if log.machine.cluster.is_removed(id) =>
            {
                env.send(own, from, Packet::Gone(id));
            }
            (Packet::Gone(id), Some(Process::Member(raft, _)), Some(log)) => raft.is_removed |= id == log.id,
            (Packet::Reply(tag, reply), Some(Process::Newcomer(driver)), _) => driver.on_reply(tag, reply),
            (Packet::Reply(tag, reply), Some(Process::Member(_, Some(pilot))), _) => {
                pilot.on_reply(tag, reply)
            }
            (Packet::Join(tag, request), Some(Process::Member(_, Some(pilot))), _) => {
                pilot.on_join(&self.host, env, from, tag, request);
            }
            (Packet::Join(tag, _), ..) => {
                _ = env.send(own, from, Packet::Joined(tag, Err("refused".to_owned())))
            }
            (Packet::Joined(tag, response), Some(Process::Newcomer(driver)), _) => {
                driver.on_joined(env, tag, response)
            }
            _ => {}
        }
    }

    fn reply(&self, now: u64) -> Reply {
        match (&self.process, &self.disk.log) {
            (Some(Process::Newcomer(driver)), _) => {
                Reply::Profile(driver.decider.profile(&self.host.settings))
            }
            (Some(Process::Member(raft, Some(pilot))), Some(log)) => {
                Reply::Profile(pilot.decider.profile(&view(&self.host, log, raft, now)))
            }
            (Some(Process::Member(..)), _) => Reply::NoAutopilot,
            (None, _) => Reply::Silent("connection refused".to_owned()),
        }
    }

    /// Stops Raft after a removal. Go's etcd ends.
    fn retire(&mut self, env: &Env) {
        env.trace(|| format!("{} retires", self.host.settings.name));
        self.process = self.disk.log.as_ref().filter(|_| !self.host.is_go).map(|log| {
            let timeline =
                if env.flaw == Some(Flaw::IgnoredTimeline) { flaw::ANY_TIMELINE } else { log.timeline };
            let old_data = OldData { timeline, is_removed: env.flaw != Some(Flaw::ReturnsAnyway) };
            Process::Newcomer(Box::new(NewcomerDriver::new(Newcomer::retired(log.id, old_data))))
        });
    }

    fn take_step(&mut self, step: Step, env: &mut Env) {
        env.trace(|| format!("{}: {:.50}", self.host.settings.name, format!("{step:?}")));
        let mut first_peers = Vec::new();
        match (step, self.disk.unused_id.take()) {
            (Step::Found(cluster), Some(id)) => {
                self.disk.log = Some(Log::founded(id, &cluster));
                env.events.push(Event::Founded(self.host.index));
            }
            (Step::Start(cluster, timeline), Some(id)) => {
                self.disk.log = Some(Log::empty(id, cluster.id(), timeline));
                first_peers.extend(cluster.members().map(|member| site_of(&member.peer_urls)));
            }
            (Step::SetAside, None) => {
                env.events.extend(self.disk.log.take().map(|log| Event::SetAside(log.timeline)));
                self.disk.has_old_files = true;
            }
            (step, id) => panic!("{step:?} is impossible with the unused id {id:?}"),
        }
        self.run(env, first_peers);
    }
}
