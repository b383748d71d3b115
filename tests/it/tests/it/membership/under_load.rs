//! Members are replaced, restarted, added and removed while several clients write.

use etcd_it::{is_go_3_4, runtime, server};

use crate::kill9::assert_nothing_lost;
use crate::mixed::{Mixed, Writers};

/// Runs `steps` on a new cluster. Checks that the clients only get temporary errors, and that no write is lost.
fn under_load(members: usize, steps: impl FnOnce(&mut Mixed, &Writers)) {
    if is_go_3_4() {
        eprintln!("NOT TESTED: membership changes under load: they need the tools of this server");
        return;
    }
    let runtime = runtime();
    let mut cluster = Mixed::of_this_server(members);
    let writers = Writers::start(&runtime, cluster.urls());
    write_to_all(&cluster, &writers);
    steps(&mut cluster, &writers);
    writers.assert_no_final_error();
    let acknowledged = writers.stop(&runtime);
    assert_nothing_lost(&runtime, &cluster.urls(), &acknowledged);
    cluster.assert_equal_hashes(&runtime);
    cluster.assert_alive();
}

fn write_to_all(cluster: &Mixed, writers: &Writers) {
    writers.use_members(cluster.urls());
    writers.wait_for_progress(50);
}

/// Adds a learner and promotes it.
fn grow(cluster: &mut Mixed, writers: &Writers) {
    let new = cluster.add_learner(&server());
    cluster.promote(new, new - 1);
    write_to_all(cluster, writers);
}

#[test]
fn all_members_are_replaced() {
    under_load(3, |cluster, writers| {
        for old in 0..3 {
            grow(cluster, writers);
            cluster.remove(old);
            write_to_all(cluster, writers);
        }
    });
}

#[test]
fn all_members_are_restarted() {
    under_load(3, |cluster, writers| {
        for index in 0..3 {
            cluster.restart(index, &server());
            write_to_all(cluster, writers);
        }
    });
}

#[test]
fn a_cluster_grows_from_one_member_to_five_and_shrinks_to_one() {
    under_load(1, |cluster, writers| {
        (0..4).for_each(|_| grow(cluster, writers));
        cluster.assert_equal_hashes(&runtime());
        cluster.make_leader(2);
        for index in [0, 4, 1, 3] {
            cluster.remove(index);
            write_to_all(cluster, writers);
        }
    });
}
