//! Flags for the member itself: names, directories, listeners, limits.

use super::spec::FlagSpec;
use super::spec::Kind::{Bool, Checked, Duration, Int, Text, Uint, Uint32, Urls};

const fn flag(name: &'static str, kind: super::Kind, default: &'static str, help: &'static str) -> FlagSpec {
    FlagSpec::new(name, kind, default, help)
}

pub(super) const FLAGS: &[FlagSpec] = &[
    flag("name", Text, "default", "Name of this member, as in --initial-cluster."),
    flag("data-dir", Text, "", "Directory for all data; if empty, ${name}.etcd."),
    flag("wal-dir", Text, "", "Directory for the write-ahead log; if empty, <data-dir>/member/wal."),
    flag(
        "convert-data-dir",
        Bool,
        "true",
        "Convert a data directory of Go's etcd at the start, and keep the original; if false, refuse it. Not a flag of etcd.",
    ),
    flag(
        "snapshot-count",
        Uint,
        "10000",
        "Number of applied entries between two snapshot marks, at which the Raft log is compacted. The WAL also gets a mark after each 32 MB.",
    ),
    flag(
        "snapshot-catchup-entries",
        Uint,
        "5000",
        "Number of applied entries that stay in memory for slow followers. At most 4 to 64 MiB by the size of the database, unless a follower needs them.",
    ),
    flag(
        "snapshot-rate-limit-megabytes",
        Uint,
        "0",
        "Maximum megabytes per second for a database that is sent to or received from a member; 0 means no limit. Not a flag of etcd.",
    ),
    flag("heartbeat-interval", Uint, "100", "Time between two heartbeats of the leader, in milliseconds."),
    flag(
        "election-timeout",
        Uint,
        "1000",
        "Time without a leader before an election starts, in milliseconds; at least 5 heartbeat intervals.",
    ),
    flag("initial-election-tick-advance", Bool, "true", "Shorten the first election after a start."),
    flag(
        "listen-peer-urls",
        Urls,
        "http://localhost:2380",
        "URLs to listen on for other members; the host must be an IP address or localhost.",
    ),
    flag(
        "listen-client-urls",
        Urls,
        "http://localhost:2379",
        "URLs to listen on for clients. If set, --advertise-client-urls is required too.",
    ),
    flag(
        "listen-client-http-urls",
        Urls,
        "",
        "URLs to listen on only for HTTP requests; --listen-client-urls then serves only gRPC.",
    ),
    flag("max-snapshots", Uint, "5", "Deprecated; has no effect, because this server has no snapshot files."),
    flag("max-wals", Uint, "5", "Number of WAL files to keep; 0 keeps all."),
    flag("memory-mlock", Bool, "false", "Keep the member's memory out of swap."),
    flag(
        "quota-backend-bytes",
        Int,
        "0",
        "Maximum size of the database in bytes; 0 means 2 GiB, a negative number means no limit.",
    ),
    flag(
        "backend-bbolt-freelist-type",
        Text,
        "map",
        "Accepted for old start scripts; has no effect, because this server does not use bbolt.",
    ),
    flag(
        "backend-batch-interval",
        Duration,
        "0s",
        "Maximum time between a change and its commit to the database; 0 means 5s.",
    ),
    flag(
        "backend-batch-limit",
        Int,
        "0",
        "Maximum number of changes in one commit of the database; 0 means 5000.",
    ),
    flag("backend-compression", Bool, "true", "Compress large values on the disk."),
    flag("max-txn-ops", Uint, "128", "Maximum number of operations in a transaction."),
    flag("max-request-bytes", Uint, "1572864", "Maximum size of a client request, in bytes."),
    flag(
        "max-concurrent-streams",
        Uint32,
        "4294967295",
        "Maximum number of streams that a client can open on one connection.",
    ),
    flag("grpc-keepalive-min-time", Duration, "5s", "Minimum time between two pings from a client."),
    flag("grpc-keepalive-interval", Duration, "2h", "Time between two pings to a client; 0 disables them."),
    flag(
        "grpc-keepalive-timeout",
        Duration,
        "20s",
        "Maximum time for the response to a ping; after that, the connection is closed.",
    ),
    flag(
        "socket-reuse-port",
        Bool,
        "false",
        "Allow several processes to listen on the same port (SO_REUSEPORT).",
    )
    .yaml("socket-options.reuse-port"),
    flag(
        "socket-reuse-address",
        Bool,
        "false",
        "Allow listening on an address that still has old connections (SO_REUSEADDR). Always on, as in etcd.",
    )
    .yaml("socket-options.reuse-address"),
    flag("enable-grpc-gateway", Bool, "true", "Serve the gRPC API as JSON at /v3/."),
    flag("raft-read-timeout", Duration, "5s", "Maximum time for reading from another member; at least 5s.")
        .no_yaml(),
    flag("raft-write-timeout", Duration, "5s", "Maximum time for writing to another member; at least 5s.")
        .no_yaml(),
    flag("feature-gates", Checked(&[]), "", "Features to enable or disable: Name=true,Name=false."),
    flag(
        "bootstrap-defrag-threshold-megabytes",
        Uint,
        "0",
        "Defragment the database at the start if this frees at least this many megabytes; 0 disables it.",
    ),
    flag("max-learners", Uint, "1", "Maximum number of learners in the cluster."),
];
