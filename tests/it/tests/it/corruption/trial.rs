//! A cluster with the sample, under a checked load.

use std::path::PathBuf;

use etcd_it::{Ctl, DEADLINE, Scratch, TestCluster, cluster, is_go_3_4, prepare, runtime};
use etcd_recovery::floors::Record;
use etcd_testkit::{Member, initial_cluster, wait_until};
use tokio::runtime::Runtime;

use super::{THREE, sample};
use crate::linearizable::Load;

/// The index of the learner.
pub(super) const LEARNER: usize = 3;

/// Lets a scrub follow the other.
pub(super) const SCRUB: &str = "--scrub-interval=1s";
/// With this, only a start or a request finds damage.
pub(super) const NO_SCRUB: &str = "--scrub-interval=0";
pub(super) const AUTOPILOT: &str = "--cluster-size=3";
/// With these, a member that was stopped soon needs a snapshot.
pub(super) const SHORT_LOG: [&str; 2] = ["--snapshot-count=20", "--snapshot-catchup-entries=5"];

/// The members of a [`Trial`].
#[derive(Default)]
pub(super) struct Plan {
    /// Flags of the members of this server.
    pub(super) flags: Vec<&'static str>,
    /// Whether there is a learner beside the three voters.
    pub(super) has_learner: bool,
    /// The members that run Go's etcd, and its program.
    pub(super) go: Vec<(usize, PathBuf)>,
}

pub(super) struct Trial {
    pub(super) load: Load,
    pub(super) runtime: Runtime,
    pub(super) scratch: Scratch,
    plan: Plan,
}

impl Plan {
    /// Returns the flags of a member, without its name, URLs and directory.
    fn flags_of(&self, cluster: &TestCluster, index: usize) -> Vec<String> {
        let mut flags = vec![list_flag(&cluster.members()[..THREE.len()])];
        flags.extend(["--election-timeout=1000", "--backend-batch-interval=400ms"].map(str::to_owned));
        if self.go.iter().all(|(go, _)| *go != index) {
            flags.extend(self.flags.iter().map(ToString::to_string));
            flags.extend(self.flags.contains(&AUTOPILOT).then(|| "--stabilization-time=1s".to_owned()));
        }
        flags
    }
}

impl Trial {
    /// Starts three members with these flags. Returns `None` if the server to test is Go's etcd.
    pub(super) fn start(flags: &[&'static str]) -> Option<Self> {
        Self::of(Plan { flags: flags.to_vec(), ..Plan::default() })
    }

    /// Like [`start`](Self::start), with other members.
    pub(super) fn of(plan: Plan) -> Option<Self> {
        if is_go_3_4() {
            eprintln!("NOT TESTED: repairs: Go's etcd has none");
            return None;
        }
        let (mut cluster, runtime) = (prepare(cluster(3 + usize::from(plan.has_learner))), runtime());
        cluster.expect_corruption();
        plan.go.iter().for_each(|(index, program)| cluster.set_binary(*index, program));
        for index in THREE {
            let flags = plan.flags_of(&cluster, index);
            cluster.start_with_flags(index, &flags).unwrap();
        }
        cluster.wait_for_voters(&THREE).unwrap_or_else(|error| panic!("{error}"));
        sample::write(&runtime, &cluster.client_urls()[0]);
        let trial =
            Self { load: Load::start_slowly(cluster, &THREE), runtime, scratch: Scratch::new(), plan };
        Some(if trial.plan.has_learner { trial.with_learner() } else { trial })
    }

    fn with_learner(mut self) -> Self {
        let url = format!("--peer-urls={}", self.load.cluster.member(LEARNER).spec().peer_url());
        let ctl = Ctl::ours(&[self.url(0)]);
        // It is refused until the members have been connected for some seconds.
        self.wait("the learner to be added", |_| {
            let reply = ctl.run(&["member", "add", "learner", "--learner", &url]);
            let is_added = reply.code == Some(0) || reply.stderr.contains("already exists");
            if is_added { Ok(()) } else { Err(reply.stderr) }
        });
        self.join(LEARNER);
        self.wait_for_sample(LEARNER);
        self
    }

    pub(super) fn has_autopilot(&self) -> bool {
        self.plan.flags.contains(&AUTOPILOT)
    }

    pub(super) fn flags_of(&self, index: usize) -> Vec<String> {
        self.plan.flags_of(&self.load.cluster, index)
    }

    pub(super) fn url(&self, index: usize) -> String {
        self.load.cluster.member(index).spec().client_url()
    }

    pub(super) fn data_dir(&self, index: usize) -> PathBuf {
        self.load.cluster.member(index).spec().data_dir.clone()
    }

    pub(super) fn leader(&mut self) -> usize {
        self.load.cluster.wait_for_leader().unwrap_or_else(|error| panic!("{error}"))
    }

    /// Waits until the three first members are ready and vote. Returns their ids.
    pub(super) fn voters(&mut self) -> Vec<u64> {
        self.load.cluster.wait_for_voters(&THREE).unwrap_or_else(|error| panic!("{error}"))
    }

    pub(super) fn kill(&mut self, index: usize) {
        self.load.cluster.kill(index).unwrap();
    }

    /// Starts a stopped member with its usual flags.
    pub(super) fn launch(&mut self, index: usize) {
        let flags = self.flags_of(index);
        self.load.cluster.start_with_flags(index, &flags).unwrap();
    }

    /// Starts a member that was added.
    pub(super) fn join(&mut self, index: usize) {
        // It may ask any peer for the member list. After a linearizable read, each has applied the change.
        THREE.into_iter().filter(|other| *other != index).for_each(|other| self.wait_for_sample(other));
        let mut flags = self.flags_of(index);
        flags.extend([list_flag(self.load.cluster.members()), "--initial-cluster-state=existing".to_owned()]);
        self.load.cluster.start_with_flags(index, &flags).unwrap();
    }

    /// Runs `action` while a member changes no file.
    pub(super) fn while_paused(&self, index: usize, action: impl FnOnce()) {
        self.load.cluster.pause(index).unwrap();
        action();
        self.load.cluster.resume(index).unwrap();
    }

    /// Reads the sample from a member. A wrong response fails the test.
    pub(super) fn read_sample(&self, index: usize) -> Result<(), String> {
        let read = self.runtime.block_on(sample::read(&self.url(index), index == LEARNER));
        read.map_err(|status| status.to_string())
    }

    pub(super) fn wait_for_sample(&self, index: usize) {
        self.wait(&format!("member {index} to return the sample"), |trial| trial.read_sample(index));
    }

    /// Waits until the database of a member is durable up to an entry that is newer than this call.
    pub(super) fn wait_for_commit(&self, index: usize) {
        let applied = self.append_entry(index);
        self.load
            .cluster
            .wait_for_metric(index, "etcd_disk_backend_durable_index", |durable| durable >= applied);
    }

    /// Waits until `witness` has stored that the voter `index`, with this id, has an entry that is newer than this call.
    pub(super) fn wait_for_floor(&self, witness: usize, index: usize, id: u64) {
        let applied = self.append_entry(index) as u64;
        self.wait(&format!("member {witness} to store a floor of {applied}"), |trial| {
            let bytes = std::fs::read(trial.data_dir(witness).join("member/snap").join(Record::FILE));
            let record =
                Record::decode(&bytes.map_err(|error| error.to_string())?).ok_or("it is incomplete")?;
            let floor = record.floor_of(etcd_membership::MemberId::new(id));
            if floor.index >= applied { Ok(()) } else { Err(format!("{floor:?}")) }
        });
    }

    /// Lets a member apply a new entry, and returns its applied index.
    fn append_entry(&self, index: usize) -> f64 {
        const APPLIED: &str = "etcd_server_proposals_applied_total";
        let voter = if index == LEARNER { 0 } else { index };
        sample::append_entry(&self.runtime, &self.url(voter), 0);
        let applied = self.load.cluster.metric(voter, APPLIED);
        self.load.cluster.wait_for_metric(index, APPLIED, |own| own >= applied)
    }

    /// Waits for a state. Unlike the waits of the cluster, this one lets members end.
    pub(super) fn wait<T>(&self, what: &str, mut check: impl FnMut(&Self) -> Result<T, String>) -> T {
        wait_until(what, DEADLINE, || check(self)).unwrap_or_else(|error| panic!("{error}"))
    }

    /// Checks the sample on all members, and all responses that the clients have got.
    pub(super) fn judge(self) {
        self.load.wait_for_responses(10);
        (0..self.load.cluster.members().len()).for_each(|index| self.wait_for_sample(index));
        self.load.judge_members(&THREE);
    }
}

fn list_flag(members: &[Member]) -> String {
    let specs: Vec<_> = members.iter().map(|member| member.spec().clone()).collect();
    format!("--initial-cluster={}", initial_cluster(&specs))
}
