//! The driver of a member without a log.

use etcd_autopilot::{Bar, JoinResponse, Newcomer, Reply, Seed, Step, Timings};

use super::flaw;
use super::network::{Packet, Probes};
use super::site::{Host, site_of, url_of};
use super::world::{Env, ticks};

/// The limit for a join request, in ticks.
const JOIN_TIMEOUT: u64 = 40;

/// A newcomer and its open requests.
pub(super) struct NewcomerDriver {
    pub(super) decider: Newcomer,
    /// Whether the cluster has refused the id for good.
    pub(super) needs_new_id: bool,
    task: Task,
}

enum Task {
    Pause { until: u64 },
    Round { seeds: Vec<usize>, probes: Probes },
    Join { tag: u64, deadline: u64 },
}

impl NewcomerDriver {
    pub(super) fn new(decider: Newcomer) -> Self {
        Self { decider, needs_new_id: false, task: Task::Pause { until: 0 } }
    }

    /// Continues the current task. Returns a step that changes the disk.
    pub(super) fn tick(&mut self, host: &Host, has_old_files: bool, env: &mut Env) -> Option<Step> {
        match std::mem::replace(&mut self.task, pause(env)) {
            Task::Pause { until } if env.now >= until => {
                let seeds = host.seeds.clone();
                self.task =
                    Task::Round { probes: Probes::send(env, host.index, seeds.iter().copied()), seeds };
            }
            Task::Round { seeds, probes } if probes.is_over(env.now) => {
                let seeds = seeds.into_iter().zip(probes.into_replies());
                let seeds = seeds.map(|(site, reply)| Seed { url: url_of(site), reply }).collect();
                return self.step(host, has_old_files, env, seeds);
            }
            Task::Join { deadline, .. } if env.now >= deadline => self.joined(Err("timeout".to_owned())),
            unfinished => self.task = unfinished,
        }
        None
    }

    pub(super) fn on_reply(&mut self, tag: u64, reply: Reply) {
        if let Task::Round { probes, .. } = &mut self.task {
            probes.record(tag, reply);
        }
    }

    pub(super) fn on_joined(&mut self, env: &Env, tag: u64, response: Result<JoinResponse, String>) {
        if matches!(self.task, Task::Join { tag: own, .. } if own == tag) {
            self.task = pause(env);
            self.joined(response);
        }
    }

    fn joined(&mut self, response: Result<JoinResponse, String>) {
        self.needs_new_id |= !self.decider.joined(response);
    }

    fn step(
        &mut self,
        host: &Host,
        has_old_files: bool,
        env: &mut Env,
        mut seeds: Vec<Seed>,
    ) -> Option<Step> {
        let mut bar = if has_old_files { Some(Bar::OldData) } else { host.bar };
        let mut settings = host.settings.clone();
        if let Some(flaw) = env.flaw {
            flaw::distort_seeds(flaw, &self.decider, &mut settings, &mut bar, &mut seeds);
        }
        match self.decider.step(&settings, bar, Ok(&seeds)) {
            Step::Wait(_) => None,
            Step::Join(urls, request) => {
                let tag = env.tag();
                env.send(host.index, site_of(&urls), Packet::Join(tag, request));
                self.task = Task::Join { tag, deadline: env.now + JOIN_TIMEOUT };
                None
            }
            step => Some(step),
        }
    }
}

fn pause(env: &Env) -> Task {
    Task::Pause { until: env.now + ticks(Timings::NEWCOMER_PAUSE) }
}
