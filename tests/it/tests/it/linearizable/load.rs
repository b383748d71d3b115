//! A cluster under load, whose responses are judged at the end.

use etcd_it::{Scratch, TestCluster, is_go_3_4, runtime, seeded, start};
use etcd_linearize::{Verdict, check};
use etcd_testkit::ClusterBuilder;
use rand::Rng as _;
use rand::rngs::StdRng;
use tokio::runtime::Runtime;

use super::clients::{self, Clients, Pace};
use super::model::{Log, Store};
use super::watchers::Watchers;

/// Maximum number of steps of the search for each operation. Usually it needs about ten.
const BUDGET: usize = 200;

/// A cluster, and clients that write, read and watch. [`Load::judge`] checks their responses.
pub(crate) struct Load {
    pub(crate) cluster: TestCluster,
    pub(super) runtime: Runtime,
    pub(super) clients: Clients,
    pub(super) watchers: Watchers,
    pub(super) random: StdRng,
    /// The revision at which the clients have begun.
    first: i64,
    log: Log,
}

impl Load {
    /// Starts a cluster and its clients. Members notice the loss of their leader soon, so there are many
    /// elections.
    pub(super) fn start(builder: ClusterBuilder) -> Self {
        let mut builder = builder.argument("--election-timeout=1000");
        if !is_go_3_4() {
            builder = builder.argument("--watch-progress-notify-interval=100ms");
        }
        Self::start_on(start(builder), runtime())
    }

    /// Starts the clients of a cluster that runs.
    pub(super) fn start_on(cluster: TestCluster, runtime: Runtime) -> Self {
        let all: Vec<_> = (0..cluster.members().len()).collect();
        Self::start_clients(cluster, runtime, &all, Pace::Full)
    }

    /// Starts gentle clients of a cluster in which only the members `running` run so far. They use the others as soon as these
    /// respond.
    pub(crate) fn start_gently(cluster: TestCluster, running: &[usize]) -> Self {
        Self::start_clients(cluster, runtime(), running, Pace::Gentle)
    }

    /// Like [`start_gently`](Self::start_gently), with fewer requests.
    pub(crate) fn start_slowly(cluster: TestCluster, running: &[usize]) -> Self {
        Self::start_clients(cluster, runtime(), running, Pace::Slow)
    }

    fn start_clients(mut cluster: TestCluster, runtime: Runtime, running: &[usize], pace: Pace) -> Self {
        let mut random = seeded();
        let (first, _) = cluster.equal_hashes_of(&runtime, running);
        let clients = Clients::start(&runtime, &cluster.client_urls(), pace, &mut random);
        let watchers = Watchers::start(&runtime, &cluster.client_urls(), first, pace, &mut random);
        Self { cluster, runtime, clients, watchers, random, first, log: Log::new() }
    }

    /// Waits until the clients have got `more` further responses.
    pub(crate) fn wait_for_responses(&self, more: usize) {
        self.clients.wait_for_responses(more);
    }

    /// Replaces the clients that watch by clients of these endpoints.
    pub(super) fn watch_through(&mut self, urls: &[String]) {
        self.watchers = Watchers::start(&self.runtime, urls, self.first, Pace::Full, &mut self.random);
    }

    /// Reads the writes up to `revision` from a member. Must be called before they are compacted.
    pub(super) fn read_log(&mut self, member: usize, revision: i64) {
        let from = self.log.last_key_value().map_or(self.first, |(last, _)| *last) + 1;
        let url = self.cluster.member(member).spec().client_url();
        self.log.extend(self.runtime.block_on(clients::log(&url, from, revision)));
    }

    /// Stops the clients. Checks that all members have the same data, that no acknowledged write is lost, that
    /// the responses are linearizable, and that the watches have kept their guarantees.
    pub(super) fn judge(self) {
        let all: Vec<_> = (0..self.cluster.members().len()).collect();
        self.judge_members(&all);
    }

    /// Like [`judge`](Self::judge), if only these members are left. Returns the cluster.
    pub(crate) fn judge_members(mut self, members: &[usize]) -> TestCluster {
        let history = std::mem::take(&mut self.clients).stop(&self.runtime);
        let operations = history.operations();
        let unknown = operations.iter().filter(|operation| operation.output.is_none()).count();
        eprintln!("{} operations, {unknown} of them with an unknown result", operations.len());
        let (revision, _) = self.cluster.equal_hashes_of(&self.runtime, members);
        let member = members[self.random.random_range(0..members.len())];
        self.read_log(member, revision);
        let store = Store { first: self.first, log: self.log };
        let lost: Vec<_> = operations.iter().filter(|operation| store.has_lost(operation)).collect();
        assert!(lost.is_empty(), "acknowledged writes are lost: {lost:?}");
        let verdict = check(&store, &history, BUDGET * operations.len());
        if verdict != Verdict::Linearizable {
            let scratch = Scratch::new();
            std::fs::write(scratch.join("history"), history.to_string()).unwrap();
            panic!("{verdict:?}; the history is in {}", scratch.join("history").display());
        }
        self.watchers.judge(&self.runtime, &store.log, revision);
        self.cluster
    }
}
