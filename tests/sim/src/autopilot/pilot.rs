//! The driver of a running member's autopilot: its rounds, and one change at a time.

use etcd_autopilot::{Admission, Decision, JoinRequest, Pilot, Reply, Round, View};
use etcd_membership::{Member, MemberId};

use super::checks::Event;
use super::flaw::{self, Flaw};
use super::log::Log;
use super::member::Raft;
use super::network::{Packet, Probes};
use super::site::{Host, site_of};
use super::world::{Env, duration, ticks};
use crate::history::encode_change;

/// The limit for a read barrier and the changes after it, in ticks.
const JOB_TIMEOUT: u64 = 30;

/// A pilot and its open requests.
pub(super) struct PilotDriver {
    pub(super) decider: Pilot,
    round: Option<OpenRound>,
    next_round: u64,
    job: Option<Job>,
}

struct OpenRound {
    members: Vec<MemberId>,
    probes: Probes,
    /// The tag of a learner's read barrier, until it is passed.
    barrier: Option<u64>,
    passed_barrier: bool,
}

/// A join request, or a decision of the coordinator itself.
struct Job {
    join: Option<Join>,
    /// The tag of the read barrier or the change that must complete next. `None` during the callback.
    awaits: Option<u64>,
    deadline: u64,
}

struct Join {
    from: usize,
    tag: u64,
    request: JoinRequest,
    probe: Option<Probes>,
    callback: Reply,
}

/// Returns the state of a member for its pilot.
pub(super) fn view<'a>(host: &'a Host, log: &'a Log, raft: &Raft, now: u64) -> View<'a> {
    let leadership = raft.core.status().leadership;
    View {
        now: duration(now),
        settings: &host.settings,
        cluster: &log.machine.cluster,
        timeline: log.timeline,
        term: leadership.term,
        leader: (leadership.leader != 0).then(|| MemberId::new(leadership.leader)),
        connected: &host.connected,
        progress: log.machine.position.index,
    }
}

impl PilotDriver {
    pub(super) fn new(log: &Log) -> Self {
        Self { decider: Pilot::new(log.id, &log.roster), round: None, next_round: 0, job: None }
    }

    pub(super) fn tick(&mut self, host: &Host, log: &Log, raft: &mut Raft, env: &mut Env) {
        self.continue_round(host, log, raft, env);
        if let Some(job) = self.job.take() {
            self.job = self.continue_job(job, host, log, raft, env);
        }
    }

    pub(super) fn on_reply(&mut self, tag: u64, reply: Reply) {
        let round = self.round.as_mut().map(|round| &mut round.probes);
        let callback = self.job.as_mut().and_then(|job| job.join.as_mut()?.probe.as_mut());
        if let Some(probes) = round.into_iter().chain(callback).find(|probes| probes.expects(tag)) {
            probes.record(tag, reply);
        }
    }

    pub(super) fn on_join(
        &mut self,
        host: &Host,
        env: &mut Env,
        from: usize,
        tag: u64,
        request: JoinRequest,
    ) {
        if self.job.is_some() {
            env.send(host.index, from, Packet::Joined(tag, Err("busy".to_owned())));
            return;
        }
        let probe = Some(Probes::send(env, host.index, [site_of(&request.peer_urls)]));
        let join = Join { from, tag, request, probe, callback: Reply::Silent(String::new()) };
        self.job = Some(Job { join: Some(join), awaits: None, deadline: env.now + JOB_TIMEOUT });
    }

    fn continue_round(&mut self, host: &Host, log: &Log, raft: &mut Raft, env: &mut Env) {
        let Some(open) = &mut self.round else {
            self.round = (env.now >= self.next_round).then(|| begin_round(host, log, raft, env));
            return;
        };
        let is_in_time = env.now <= open.probes.deadline;
        open.passed_barrier |=
            open.barrier.take_if(|tag| is_in_time && raft.completed.contains(tag)).is_some();
        let is_over = |open: &mut OpenRound| {
            open.probes.is_over(env.now) && (open.barrier.is_none() || env.now >= open.probes.deadline)
        };
        let Some(open) = self.round.take_if(is_over) else { return };
        let replies = open.members.into_iter().zip(open.probes.into_replies()).collect();
        let mut round = Round { replies, passed_barrier: open.passed_barrier };
        let view = view(host, log, raft, env.now);
        let mut seen = view;
        if let Some(flaw) = env.flaw {
            flaw::distort_round(flaw, &self.decider.profile(&view), &mut seen, &mut round);
        }
        self.decider.observe(&seen, round);
        self.next_round = env.now + ticks(host.settings.timings.pause()) + env.rng.below(4);
        if self.job.is_none() && self.decide(host, log, raft, env).is_some() {
            let awaits = Some(read_before_change(raft, env));
            self.job = Some(Job { join: None, awaits, deadline: env.now + JOB_TIMEOUT });
        }
    }

    /// Returns the job if it is not finished.
    fn continue_job(
        &self,
        mut job: Job,
        host: &Host,
        log: &Log,
        raft: &mut Raft,
        env: &mut Env,
    ) -> Option<Job> {
        if let Some(join) = &mut job.join
            && let Some(probe) = join.probe.take_if(|probe| probe.is_over(env.now))
        {
            join.callback = probe.into_replies().next()?;
            job.awaits = Some(read_before_change(raft, env));
        }
        if !job.awaits.is_some_and(|tag| raft.completed.contains(&tag)) {
            return (env.now < job.deadline).then_some(job);
        }
        let decision = match &job.join {
            None => self.decide(host, log, raft, env)?,
            Some(join) => self.admit(join, host, log, raft, env)?,
        };
        let tag = env.tag();
        raft.core.propose_conf_change(&encode_change(tag, &decision.change())).ok()?;
        env.events.push(Event::Decided(host.index, decision));
        Some(Job { awaits: Some(tag), ..job })
    }

    fn decide(&self, host: &Host, log: &Log, raft: &Raft, env: &Env) -> Option<Decision> {
        let mut view = view(host, log, raft, env.now);
        if env.flaw == Some(Flaw::KeptTimers) && raft.core.is_leader() {
            view.term = 0;
        }
        let members = env.flaw.and_then(|flaw| flaw::distort_members(flaw, &view));
        self.decider.decide(&View { cluster: members.as_ref().unwrap_or(view.cluster), ..view })
    }

    /// Returns the next change for a join request, or sends the response.
    fn admit(&self, join: &Join, host: &Host, log: &Log, raft: &Raft, env: &mut Env) -> Option<Decision> {
        let (mut request, mut callback) = (join.request.clone(), join.callback.clone());
        let (view, mut connected) = (view(host, log, raft, env.now), host.connected.clone());
        if let Some(flaw) = env.flaw {
            flaw::distort_join(flaw, &view, &mut connected, &mut request, &mut callback);
        }
        match self.decider.admit(&View { connected: &connected, ..view }, &request, &callback) {
            Admission::Propose(Decision::Admit(member)) if env.flaw == Some(Flaw::AddedAsVoter) => {
                Some(Decision::Admit(Member { is_learner: false, ..member }))
            }
            Admission::Propose(decision) => Some(decision),
            Admission::Respond(response) => {
                env.send(host.index, join.from, Packet::Joined(join.tag, Ok(response)));
                None
            }
        }
    }
}

fn begin_round(host: &Host, log: &Log, raft: &mut Raft, env: &mut Env) -> OpenRound {
    let cluster = &log.machine.cluster;
    let others = || cluster.members().filter(|member| member.id != log.id);
    let is_learner = cluster.member(log.id).is_none_or(|own| own.is_learner);
    OpenRound {
        members: others().map(|member| member.id).collect(),
        probes: Probes::send(env, host.index, others().map(|member| site_of(&member.peer_urls))),
        barrier: is_learner.then(|| read(raft, env)),
        passed_barrier: false,
    }
}

/// Begins the read barrier of a job, and returns its tag.
fn read_before_change(raft: &mut Raft, env: &mut Env) -> u64 {
    let tag = read(raft, env);
    if env.flaw == Some(Flaw::NoBarrier) {
        raft.completed.push(tag);
    }
    tag
}

/// Begins a read barrier, and returns its tag.
fn read(raft: &mut Raft, env: &mut Env) -> u64 {
    let tag = env.tag();
    raft.barrier.add(tag);
    tag
}
