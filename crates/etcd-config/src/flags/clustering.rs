//! Flags for clustering: how to find the cluster, and how members work together.

use super::spec::FlagSpec;
use super::spec::Kind::{Bool, Checked, Choice, Choices, Duration, Set, Text, Uint, Urls};

const fn flag(name: &'static str, kind: super::Kind, default: &'static str, help: &'static str) -> FlagSpec {
    FlagSpec::new(name, kind, default, help)
}

pub(super) const FLAGS: &[FlagSpec] = &[
    flag(
        "initial-advertise-peer-urls",
        Urls,
        "http://localhost:2380",
        "Peer URLs of this member for other members; must match --initial-cluster.",
    ),
    flag(
        "initial-cluster",
        Text,
        "default=http://localhost:2380",
        "All members of a new cluster, as name=url,name=url. Repeat a name for each of its URLs.",
    ),
    flag(
        "initial-cluster-state",
        Choice(&["new", "existing"]),
        "new",
        "'new' starts a new cluster; 'existing' joins a running one, after 'member add'.",
    ),
    flag(
        "initial-cluster-token",
        Text,
        "etcd-cluster",
        "Name that distinguishes clusters with the same addresses; part of all ids.",
    ),
    flag(
        "advertise-client-urls",
        Urls,
        "http://localhost:2379",
        "Client URLs of this member for clients and other members.",
    ),
    flag("discovery", Text, "", "v2 discovery: URL of the cluster's token."),
    flag("discovery-proxy", Text, "", "v2 discovery: HTTP proxy for requests to the service.").secret(),
    flag(
        "discovery-fallback",
        Choice(&["exit", "proxy"]),
        "exit",
        "v2 discovery: behaviour if the cluster is full; only 'exit' is supported.",
    )
    .no_yaml(),
    flag("discovery-token", Text, "", "v3 discovery: token of the cluster.").yaml("discovery-config.token"),
    flag("discovery-endpoints", Set, "", "v3 discovery: gRPC endpoints of the service.")
        .yaml("discovery-config.client.endpoints"),
    flag("discovery-dial-timeout", Duration, "2s", "v3 discovery: maximum time for connecting.")
        .yaml("discovery-config.client.dial-timeout"),
    flag("discovery-request-timeout", Duration, "5s", "v3 discovery: maximum duration of a request.")
        .yaml("discovery-config.client.request-timeout"),
    flag("discovery-keepalive-time", Duration, "2s", "v3 discovery: time between two pings.")
        .yaml("discovery-config.client.keepalive-time"),
    flag(
        "discovery-keepalive-timeout",
        Duration,
        "6s",
        "v3 discovery: maximum time for the response to a ping.",
    )
    .yaml("discovery-config.client.keepalive-timeout"),
    flag("discovery-insecure-transport", Bool, "true", "v3 discovery: connect without TLS.")
        .yaml("discovery-config.client.secure.insecure-transport"),
    flag(
        "discovery-insecure-skip-tls-verify",
        Bool,
        "false",
        "v2 and v3 discovery: do not verify the service's certificate; for tests only.",
    )
    .yaml("discovery-config.client.secure.insecure-skip-tls-verify"),
    flag("discovery-cert", Text, "", "v2 and v3 discovery: file with the client certificate.")
        .yaml("discovery-config.client.secure.cert"),
    flag("discovery-key", Text, "", "v2 and v3 discovery: file with the key of the client certificate.")
        .yaml("discovery-config.client.secure.key"),
    flag("discovery-cacert", Text, "", "v2 and v3 discovery: file with the trusted CA certificates.")
        .yaml("discovery-config.client.secure.cacert"),
    flag("discovery-user", Text, "", "v3 discovery: user[:password].")
        .yaml("discovery-config.client.auth.username")
        .secret(),
    flag("discovery-password", Text, "", "v3 discovery: password, if --discovery-user has none.")
        .yaml("discovery-config.client.auth.password")
        .secret(),
    flag("discovery-srv", Text, "", "DNS discovery: domain of the SRV records."),
    flag("discovery-srv-name", Text, "", "DNS discovery: suffix of the service name."),
    flag(
        "discovery-srv-nameserver",
        Text,
        "",
        "DNS discovery: name server as host:port; empty for the system's name servers. Not a flag of etcd.",
    ),
    flag(
        "cluster-size",
        Uint,
        "0",
        "Autopilot: number of voters (odd). Members then found, join and resize the cluster by themselves; off if not set. Not a flag of etcd.",
    ),
    flag(
        "cluster-size-file",
        Text,
        "",
        "Autopilot: file with the number of voters, instead of --cluster-size; it may change while the member runs. Not a flag of etcd.",
    ),
    flag(
        "remove-dead-after",
        Duration,
        "0s",
        "Autopilot: time after which a waiting learner takes the place of a silent voter; 0 means never. Not a flag of etcd.",
    ),
    flag(
        "stabilization-time",
        Duration,
        "10s",
        "Autopilot: time for which a learner must keep up before it votes; the autopilot's other times scale with it. Not a flag of etcd.",
    ),
    flag("strict-reconfig-check", Bool, "true", "Refuse membership changes that would lose the quorum."),
    flag(
        "pre-vote",
        Bool,
        "true",
        "Check that an election can be won before it starts, so that a returning member does not disturb the leader.",
    ),
    flag(
        "enable-v2",
        Bool,
        if cfg!(feature = "v2") { "true" } else { "false" },
        "Serve the v2 API: /v2/keys, /v2/members, /v2/stats and others.",
    ),
    flag(
        "auto-compaction-retention",
        Text,
        "0",
        "History to keep: a duration (a number without unit means hours) or a number of revisions; 0 keeps all.",
    ),
    flag(
        "auto-compaction-mode",
        Checked(&["periodic", "revision"]),
        "periodic",
        "Meaning of --auto-compaction-retention: 'periodic' (duration) or 'revision' (number of revisions).",
    ),
    flag(
        "v2-deprecation",
        Choices(&["write-only", "write-only-skip-check", "write-only-drop-data", "gone"]),
        "write-only",
        "Deprecated; has no effect.",
    ),
];
