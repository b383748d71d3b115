//! A new learner gets the database of its leader, while clients write.

use std::ffi::OsString;
use std::time::Instant;

use anyhow::{Context as _, ensure};
use etcd_proto::etcdserverpb::{MemberAddRequest, MemberRemoveRequest};
use etcd_testkit::{Launch, Member, MemberSpec, Probe, Process, initial_cluster, reserve_ports};

use super::members::{Members, p99, wait_until_serving};
use super::random::SIZE;
use super::writes::{Noise, PROBE_RATE, key, put};
use super::{Bench, MB};
use crate::list::write_while;
use crate::measures::Measures;

pub(super) async fn run(bench: &mut Bench<'_>) -> anyhow::Result<()> {
    let (keys, noise) = (bench.options.learner_keys, Noise::new());
    bench.table.begin(format!("{:.0} MB that do not compress", (keys * SIZE) as f64 / MB));
    let mut leaders = Vec::new();
    for side in 0..bench.binaries.len() {
        let leader = bench.start(side, 1).await?;
        leader.fill(keys, SIZE, |number| put(key(number), noise.value(number, SIZE))).await?;
        leaders.push(leader);
    }
    for side in bench.rounds() {
        measure(bench, side, &leaders[side]).await?;
    }
    Ok(())
}

/// Measures puts alone. Then adds a learner, measures puts until it serves, and removes it again.
pub(super) async fn measure(bench: &mut Bench<'_>, side: usize, leader: &Members) -> anyhow::Result<()> {
    let alone = leader.put_steadily(PROBE_RATE, bench.options.seconds).await?;
    let (seconds, during) = add_learner(leader).await?;
    let mut add = |measure, digits, value| bench.table.add(side, measure, digits, value);
    add("a new learner serves after, s", 2, seconds);
    add("p99 of puts alone, ms", 2, p99(&alone));
    add("p99 of puts while the learner catches up, ms", 2, p99(&during));
    add("the same, relative to puts alone", 2, p99(&during) / p99(&alone));
    Ok(())
}

/// Adds a learner, and removes it again. Returns the seconds until it has served, and the puts meanwhile.
pub(super) async fn add_learner(members: &Members) -> anyhow::Result<(f64, Measures)> {
    let (directory, ports) = (members.scratch()?, reserve_ports(2)?);
    let spec = MemberSpec {
        name: "learner".to_owned(),
        client_port: ports[0].get(),
        peer_port: ports[1].get(),
        data_dir: directory.path().join("data"),
        ..members.spec().clone()
    };
    let mut arguments = spec.own_arguments();
    let all = members.cluster.members().iter().map(Member::spec).chain([&spec]);
    let cluster = format!("--initial-cluster={}", initial_cluster(&all.cloned().collect::<Vec<_>>()));
    arguments.extend([cluster.into(), "--initial-cluster-state=existing".into()]);
    arguments.extend(members.arguments.iter().map(OsString::from));
    let log = directory.path().join("log");
    let launch = Launch { binary: members.binary.clone(), arguments, variables: Vec::new(), log };

    let mut client = members.client();
    let added =
        client.cluster.member_add(MemberAddRequest { peer_ur_ls: vec![spec.peer_url()], is_learner: true });
    let id = added.await?.into_inner().member.context("the response has no member")?.id;
    let revision = members.revision().await?;
    let begun = Instant::now();
    let learner = Process::start(&launch)?;
    let serves = async {
        wait_until_serving(&spec, learner.id().pid, &launch.log, Some(revision)).await?;
        anyhow::Ok(begun.elapsed().as_secs_f64())
    };
    let (during, seconds) = Box::pin(write_while(&client, PROBE_RATE, serves)).await?;
    let seconds = seconds?;
    let snapshots = Probe::of(&spec).metrics()?.sum("etcd_network_snapshot_receive_success");
    ensure!(snapshots >= 1.0, "the learner was caught up without a snapshot");
    client.cluster.member_remove(MemberRemoveRequest { id }).await?;
    Ok((seconds, during))
}
