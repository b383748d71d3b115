//! The table of invalid flags.

/// Additional flags for a cluster of one member, and the expected result. They override its normal flags.
pub(super) struct Case {
    pub(super) id: &'static str,
    /// `{peer}` and `{client}` are replaced by the member's URLs.
    pub(super) extra: &'static str,
    pub(super) code: i32,
    /// The expected text on standard error.
    pub(super) message: &'static str,
}

const fn case(id: &'static str, extra: &'static str, code: i32, message: &'static str) -> Case {
    Case { id, extra, code, message }
}

pub(super) const CASES: &[Case] = &[
    case(
        "an additional advertised URL",
        "--initial-advertise-peer-urls {peer},http://127.0.1.20:2380",
        1,
        "--initial-advertise-peer-urls has http://127.0.1.20:2380 but missing from --initial-cluster=",
    ),
    case(
        "two names with the same URL",
        "--initial-cluster infra0={peer},infra1={peer}",
        1,
        "has duplicate url",
    ),
    case(
        "a name with the same URL twice",
        "--initial-cluster infra0={peer},infra0={peer}",
        1,
        "failed to resolve",
    ),
    case(
        "a name without URL",
        "--initial-cluster infra0",
        1,
        "error setting up initial cluster: URL scheme must be http, https, unix, or unixs:",
    ),
    case(
        "a URL with a path",
        "--initial-cluster infra0={peer}/path",
        1,
        "error setting up initial cluster: URL must not contain a path:",
    ),
    case(
        "a URL without port",
        "--initial-cluster infra0=http://127.0.1.10",
        1,
        r#"URL address does not have the form "host:port":"#,
    ),
    case("an invalid state", "--initial-cluster-state foo", 2, "foo"),
    case("an unknown flag", "--no-such-flag", 2, "no-such-flag"),
    case("an invalid number", "--snapshot-count many", 2, "snapshot-count"),
    case("a flag without value", "--name", 2, "name"),
    case("a word that is not a flag", "foo", 1, "'foo' is not a valid flag"),
    case(
        "a name in a listen URL",
        "--listen-client-urls http://example.com:2379",
        1,
        "expected IP in URL for binding",
    ),
    case(
        "an election timeout as short as a heartbeat",
        "--election-timeout 100 --heartbeat-interval 100",
        1,
        "--election-timeout[100ms] should be at least as 5 times as --heartbeat-interval[100ms]",
    ),
    case(
        "an election timeout of a minute",
        "--election-timeout 60000",
        1,
        "--election-timeout[60000ms] is too long, and should be set less than 50000ms",
    ),
    case(
        "a heartbeat interval of 0",
        "--heartbeat-interval 0",
        1,
        "--heartbeat-interval must be >0 (set to 0ms)",
    ),
    case(
        "an invalid compaction mode",
        "--auto-compaction-mode foo",
        1,
        r#"unknown auto-compaction-mode "foo""#,
    ),
    case(
        "an initial cluster without this member",
        "--initial-cluster infra7={peer}",
        1,
        r#"couldn't find local name "infra0" in the initial cluster configuration"#,
    ),
    case(
        "joining a cluster without this member",
        "--initial-cluster-state existing --initial-cluster infra7={peer}",
        1,
        r#"couldn't find local name "infra0" in the initial cluster configuration"#,
    ),
];
