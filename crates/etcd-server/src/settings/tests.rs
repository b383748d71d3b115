use etcd_config::{Invocation, parse};
use etcd_membership::MemberId;

use super::*;

fn settings(flags: &[&str]) -> Settings {
    match parse(flags.iter().map(Into::into), []) {
        Ok(Invocation::Run(config, _)) => Settings::new(&config),
        other => panic!("{flags:?}: {other:?}"),
    }
}

#[test]
fn flags_reach_the_part_that_uses_them() {
    let settings = settings(&[
        "--raft-read-timeout=7s",
        "--raft-write-timeout=9s",
        "--socket-reuse-port",
        "--election-timeout=2000",
        "--heartbeat-interval=100",
        "--grpc-keepalive-min-time=0s",
        "--watch-progress-notify-interval=1ms",
        "--max-wals=3",
        "--snapshot-rate-limit-megabytes=40",
    ]);
    assert_eq!(settings.peers.read_timeout, Duration::from_secs(7));
    assert_eq!(settings.peers.write_timeout, Duration::from_secs(9));
    assert_eq!(settings.peers.snapshot_rate_limit, 40 << 20);
    assert!(settings.ports.sockets.reuse_port);
    assert_eq!(settings.engine.request_timeout, Duration::from_secs(9));
    assert_eq!(settings.engine.min_lease_ttl, 3);
    assert_eq!(settings.engine.raft(MemberId::new(1), 0).core.election_ticks, 20);
    let http2 = settings.clients.listeners(10).http2.unwrap();
    assert_eq!(http2.keep_alive_min_time, Some(Duration::from_secs(300)));
    assert_eq!(settings.clients.api.watch_progress_interval, Duration::from_millis(100));
    assert_eq!(settings.disk.wal.max_wals, 3);
}

#[test]
fn a_cost_that_bcrypt_does_not_know_becomes_the_default() {
    for (flag, cost) in [("3", 10), ("4", 4), ("31", 31), ("32", 10)] {
        assert_eq!(settings(&["--bcrypt-cost", flag]).engine.bcrypt_cost, cost, "{flag}");
    }
}
