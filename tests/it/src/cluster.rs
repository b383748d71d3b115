//! A cluster whose logs are checked at the end of the test.

use std::ops::{Deref, DerefMut};

use etcd_proto::etcdserverpb::HashKvRequest;
use etcd_proto::etcdserverpb::maintenance_client::MaintenanceClient;
use etcd_testkit::{Cluster, ClusterBuilder, wait_until};
use tokio::runtime::Runtime;

use crate::{DEADLINE, assert_no_panic, server};

/// A [`Cluster`] of the server to test. Dropping it fails if the log of a member contains a panic, or a corruption that the
/// test does not [expect](Self::expect_corruption). So all tests look for false alarms.
#[derive(Debug)]
pub struct TestCluster {
    cluster: Cluster,
    expects_corruption: bool,
}

/// The log line of a member that has found damage in its files.
pub const FOUND_CORRUPTION: &str = "\"found corruption\"";

/// The flag for members with peers, in milliseconds. The default is a second, but on a busy machine a member may wait longer than that for the
/// processor or the disk. A test must not lose its leader because of that.
pub const ELECTION_TIMEOUT: &str = "--election-timeout=3000";

/// Returns the options for a cluster of the server to test.
#[must_use]
pub fn cluster(members: usize) -> ClusterBuilder {
    let builder = Cluster::builder(server()).members(members).deadline(DEADLINE);
    // A single member becomes the leader without an election timeout.
    if members > 1 { builder.argument(ELECTION_TIMEOUT) } else { builder }
}

/// Starts a cluster.
///
/// # Panics
/// If it has no leader before the deadline.
#[must_use]
pub fn start(builder: ClusterBuilder) -> TestCluster {
    let cluster = builder.start().unwrap_or_else(|error| panic!("{error}"));
    TestCluster { cluster, expects_corruption: false }
}

/// Prepares a cluster without starting its members.
///
/// # Panics
/// If there are not enough ports, or the directory cannot be created.
#[must_use]
pub fn prepare(builder: ClusterBuilder) -> TestCluster {
    let cluster = builder.prepare().unwrap_or_else(|error| panic!("{error}"));
    TestCluster { cluster, expects_corruption: false }
}

/// Returns a Tokio runtime for the clients of one test.
///
/// # Panics
/// If the threads cannot be started.
#[must_use]
pub fn runtime() -> Runtime {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder.worker_threads(2).enable_all().build().expect("a runtime")
}

impl TestCluster {
    /// Allows members to find corruption, because the test damages their files.
    pub const fn expect_corruption(&mut self) {
        self.expects_corruption = true;
    }

    /// Waits until every member has applied the same entries. Returns the revision and the hash that all of
    /// them have.
    ///
    /// # Panics
    /// If hashes differ at the same revision, or the revisions are not equal before the deadline.
    pub fn equal_hashes(&mut self, runtime: &Runtime) -> (i64, u32) {
        let all: Vec<_> = (0..self.cluster.members().len()).collect();
        self.equal_hashes_of(runtime, &all)
    }

    /// Like [`equal_hashes`](Self::equal_hashes), for the members with these indexes.
    ///
    /// # Panics
    /// As [`equal_hashes`](Self::equal_hashes).
    pub fn equal_hashes_of(&mut self, runtime: &Runtime, indexes: &[usize]) -> (i64, u32) {
        let seen = self.cluster.wait("every member to have the same revision", |members| {
            let mut seen = Vec::new();
            for member in indexes.iter().map(|index| &members[*index]) {
                let response = runtime.block_on(hash_kv(member.spec().client_url(), 0))?;
                seen.push((response.revision, response.compacted, response.hash));
            }
            let same =
                seen.iter().all(|(revision, compacted, _)| (*revision, *compacted) == (seen[0].0, seen[0].1));
            if same { Ok(seen) } else { Err(format!("(revision, compacted, hash): {seen:?}")) }
        });
        let seen = seen.unwrap_or_else(|error| panic!("{error}"));
        assert!(seen.iter().all(|(.., hash)| *hash == seen[0].2), "hashes differ: {seen:?}");
        (seen[0].0, seen[0].2)
    }

    /// Waits until every member has published its name and client URLs, and knows those of all others.
    ///
    /// # Panics
    /// If this does not happen before the deadline.
    pub fn wait_for_names(&mut self) {
        let named = self.cluster.wait("every member to know all names", |members| {
            for member in members {
                let known = member.probe().members().map_err(|error| error.to_string())?;
                let named = known.iter().filter(|other| !other.client_urls.is_empty()).count();
                if (named, known.len()) != (members.len(), members.len()) {
                    return Err(format!("{} knows {known:?}", member.spec().name));
                }
            }
            Ok(())
        });
        named.unwrap_or_else(|error| panic!("{error}"));
    }

    /// Returns the sum of a metric of one member, for all labels. A request may be counted after its
    /// response: see [`TestCluster::wait_for_metric`].
    ///
    /// # Panics
    /// If the member does not respond before the deadline.
    #[must_use]
    pub fn metric(&self, index: usize, name: &str) -> f64 {
        let probe = self.cluster.member(index).probe();
        let page =
            wait_until("a member's metrics", DEADLINE, || probe.metrics().map_err(|error| error.to_string()));
        page.unwrap_or_else(|error| panic!("{error}")).sum(name)
    }

    /// Waits until the sum of a metric is the expected one, and returns it.
    ///
    /// # Panics
    /// If this does not happen before the deadline.
    pub fn wait_for_metric(&self, index: usize, name: &str, is_expected: impl Fn(f64) -> bool) -> f64 {
        let seen = wait_until(name, DEADLINE, || {
            let now = self.metric(index, name);
            if is_expected(now) { Ok(now) } else { Err(now.to_string()) }
        });
        seen.unwrap_or_else(|error| panic!("{error}"))
    }
}

impl Deref for TestCluster {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

impl DerefMut for TestCluster {
    fn deref_mut(&mut self) -> &mut Cluster {
        &mut self.cluster
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            return;
        }
        for member in self.cluster.members() {
            let log = std::fs::read(member.log()).unwrap_or_default();
            let log = String::from_utf8_lossy(&log);
            assert_no_panic(&log);
            assert!(self.expects_corruption || !log.contains(FOUND_CORRUPTION), "a false alarm:\n{log}");
        }
    }
}

/// The hash of all keys and their history, as one member has them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyHash {
    /// The revision up to which history counts.
    pub revision: i64,
    /// The compact revision.
    pub compacted: i64,
    /// The hash.
    pub hash: u32,
}

/// Asks one member for the hash of its keys, up to `revision`; 0 is the newest.
///
/// # Errors
/// If the member does not respond, or does not have this revision.
pub async fn hash_kv(url: String, revision: i64) -> Result<KeyHash, String> {
    let mut client = MaintenanceClient::connect(url).await.map_err(|error| error.to_string())?;
    let response = client.hash_kv(HashKvRequest { revision }).await.map_err(|error| error.to_string())?;
    let response = response.into_inner();
    // Go's etcd has the revision of the hash since 3.6. Until then it is that of the header.
    let known = response.hash_revision;
    let revision = if known == 0 { response.header.unwrap_or_default().revision } else { known };
    Ok(KeyHash { revision, compacted: response.compact_revision, hash: response.hash })
}
