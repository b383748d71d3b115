//! Sends many puts at the same time with the crate `etcd-client`.

use std::time::{Duration, Instant};

use etcd_client::{Client, ConnectOptions, Error};
use etcd_it::{Ctl, DEADLINE, TestCluster, is_go_3_4, runtime};
use etcd_testkit::wait_until;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Possible errors of a member without a quorum. All have the code UNAVAILABLE.
pub(crate) const NO_QUORUM: [&str; 5] = [
    "etcdserver: request timed out",
    "etcdserver: request timed out, possibly due to previous leader failure",
    "etcdserver: request timed out, possibly due to connection lost",
    "etcdserver: leader changed",
    "etcdserver: no leader",
];

/// Connects a client to one member. Requests have a timeout, so that a test always gets a result.
pub(crate) async fn connect(url: &str) -> Client {
    let options = ConnectOptions::new().with_timeout(DEADLINE);
    Client::connect([url], Some(options)).await.unwrap()
}

/// Sends a request, and sends it again while it fails with one of [`NO_QUORUM`]. Any other error fails the test.
pub(crate) async fn despite_elections<T, F>(client: &Client, request: impl Fn(Client) -> F) -> T
where
    F: Future<Output = Result<T, Error>>,
{
    let begun = Instant::now();
    loop {
        match request(client.clone()).await {
            Err(Error::GRpcStatus(status)) if NO_QUORUM.contains(&status.message()) => {
                assert!(begun.elapsed() < DEADLINE, "{status}");
            }
            outcome => return outcome.unwrap(),
        }
    }
}

/// Waits until the member of `client` has applied all writes that are acknowledged.
pub(crate) async fn read_barrier(client: &Client) {
    despite_elections(client, |mut client| async move { client.get("any", None).await }).await;
}

/// Writes `<prefix>/0` … with values of `size` bytes, distributed over `urls`, many at the same time. All
/// must succeed.
pub(crate) fn put_many(runtime: &Runtime, urls: &[String], prefix: &str, count: usize, size: usize) {
    let clients: Vec<Client> = runtime.block_on(async {
        let mut clients = Vec::new();
        for url in urls {
            clients.push(connect(url).await);
        }
        clients
    });
    put_many_through(runtime, &clients, prefix, count, size);
}

/// Like [`put_many`], with existing clients.
pub(crate) fn put_many_through(
    runtime: &Runtime,
    clients: &[Client],
    prefix: &str,
    count: usize,
    size: usize,
) {
    const AT_ONCE: usize = 32;
    runtime.block_on(async {
        let mut tasks = JoinSet::new();
        for task in 0..AT_ONCE {
            let (client, prefix) = (clients[task % clients.len()].clone(), prefix.to_owned());
            tasks.spawn(async move {
                for number in (task..count).step_by(AT_ONCE) {
                    let key = &format!("{prefix}/{number}");
                    let put =
                        |mut client: Client| async move { client.put(&**key, vec![b'v'; size], None).await };
                    despite_elections(&client, put).await;
                }
            });
        }
        while let Some(done) = tasks.join_next().await {
            done.unwrap();
        }
    });
}

/// Sends `count` puts at the same time to a member without a quorum, and cancels them after a short time.
pub(crate) fn give_up_puts(url: &str, count: usize) {
    runtime().block_on(async {
        let client = connect(url).await;
        let put = |_| {
            let mut client = client.clone();
            async move { timeout(Duration::from_millis(300), client.put("lost", "", None)).await }
        };
        let outcomes = (0..count).map(put).collect::<JoinSet<_>>().join_all().await;
        assert!(outcomes.iter().all(|outcome| !matches!(outcome, Ok(Ok(_)))), "{outcomes:?}");
    });
}

/// Waits until a restarted member has installed a snapshot. The other members compact their logs only after
/// their databases are durable, which depends on their disks. If the member can still catch up from a log, it
/// is stopped again and misses more writes.
pub(crate) fn wait_for_snapshot(cluster: &mut TestCluster, away: usize, write: impl Fn(&TestCluster)) {
    const ATTEMPTS: usize = 10;
    cluster.wait_for_health(away).unwrap();
    if is_go_3_4() {
        eprintln!("NOT TESTED: whether a snapshot is needed: 3.4 always keeps 5000 entries");
        return;
    }
    for _ in 0..ATTEMPTS {
        // This is logged before the snapshot is installed, so before the member is healthy.
        let log = std::fs::read_to_string(cluster.member(away).log()).unwrap();
        if log.contains("applying snapshot") {
            cluster.wait_for_metric(away, "etcd_network_snapshot_receive_success", |count| count >= 1.0);
            return;
        }
        cluster.stop(away).unwrap();
        cluster.wait_for_leader().unwrap();
        write(cluster);
        for member in (0..cluster.members().len()).filter(|member| cluster.member(*member).pid().is_some()) {
            let applied = cluster.metric(member, "etcd_server_proposals_applied_total");
            cluster.wait_for_metric(member, "etcd_disk_backend_durable_index", |durable| durable >= applied);
        }
        cluster.start(away).unwrap();
        cluster.wait_for_health(away).unwrap();
    }
    panic!("no snapshot was needed after {ATTEMPTS} attempts");
}

/// Returns the client URLs of all other members.
pub(crate) fn urls_without(cluster: &TestCluster, away: usize) -> Vec<String> {
    let mut urls = cluster.client_urls();
    urls.remove(away);
    urls
}

/// Waits until `count` has increased by `more`. The deadline is for each step, because a slow disk may need
/// more time for all of them.
pub(crate) fn wait_for_more(what: &str, more: usize, count: impl Fn() -> usize) {
    let mut seen = count();
    let goal = seen + more;
    while seen < goal {
        seen = wait_until(&format!("one more {what}, of {more}"), DEADLINE, || {
            let now = count();
            if now > seen { Ok(now) } else { Err(format!("{seen} of {goal}")) }
        })
        .unwrap();
    }
}

/// Transfers the leadership to the member with this index and id.
pub(crate) fn make_leader(cluster: &mut TestCluster, index: usize, id: u64) {
    let running = cluster.members().iter().filter(|member| member.pid().is_some());
    let ctl = Ctl::ours(&running.map(|member| member.spec().client_url()).collect::<Vec<_>>());
    let moved = wait_until("the member to lead", DEADLINE, || {
        let reply = ctl.run(&["move-leader", &format!("{id:x}")]);
        if cluster.wait_for_leader().unwrap() == index { Ok(()) } else { Err(reply.stderr) }
    });
    moved.unwrap();
}
