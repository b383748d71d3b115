//! Members with `--cluster-size` change their membership by themselves. No test here adds or promotes a member.
//!
//! A test that a member does *not* do something waits until the member names its reason.

mod adoption;
mod founding;
mod life;
mod old_files;
mod refusals;
mod setup;

use etcd_it::{TestCluster, cluster, is_go_3_4, prepare};
use etcd_testkit::{ClusterBuilder, Readiness};

/// The members with which each cluster begins.
const THREE: [usize; 3] = [0, 1, 2];

/// The number of responses that the clients must get after each step.
const RESPONSES: usize = 40;

/// Prepares `count` hosts. Returns `None` if the server to test has no autopilot.
fn hosts(count: usize) -> Option<TestCluster> {
    hosts_with(cluster(count))
}

/// Like [`hosts`], with other options.
fn hosts_with(builder: ClusterBuilder) -> Option<TestCluster> {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the autopilot: Go's etcd has none");
        return None;
    }
    Some(prepare(builder))
}

/// Waits until exactly these members vote, and returns their ids.
fn voters(cluster: &mut TestCluster, indexes: &[usize]) -> Vec<u64> {
    cluster.wait_for_voters(indexes).unwrap_or_else(|error| panic!("{error}"))
}

/// Kills a member and removes its data.
fn destroy(cluster: &mut TestCluster, index: usize) {
    cluster.kill(index).unwrap();
    cluster.wipe(index).unwrap();
}

/// Waits until a member is not ready, with a reason that contains `text`. Checks that it is live. Returns the whole reason.
fn wait_for_reason(cluster: &mut TestCluster, index: usize, text: &str) -> String {
    let reason = cluster.wait(&format!("member {index} to report {text:?}"), |members| {
        match members[index].probe().readiness() {
            Ok(Readiness::NotReady(reason)) if reason.contains(text) => Ok(reason),
            other => Err(format!("{other:?}")),
        }
    });
    let reason = reason.unwrap_or_else(|error| panic!("{error}"));
    assert!(cluster.member(index).probe().is_live().unwrap(), "{reason}");
    reason
}

/// Checks that the first three members still have these ids, and that there is no other member, not even a learner.
fn assert_members(cluster: &mut TestCluster, ids: &[u64]) {
    assert_eq!(voters(cluster, &THREE), ids);
    for index in THREE {
        assert_eq!(cluster.member(index).probe().members().unwrap().len(), ids.len());
    }
}

/// Returns whether a member has a log.
fn has_log(cluster: &TestCluster, index: usize) -> bool {
    cluster.member(index).spec().data_dir.join("member/wal").is_dir()
}

/// Returns the output of a member, from all its starts.
fn output(cluster: &TestCluster, index: usize) -> String {
    std::fs::read_to_string(cluster.member(index).log()).unwrap()
}
