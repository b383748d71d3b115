//! Flags for TLS, origins and authentication.

use super::spec::FlagSpec;
use super::spec::Kind::{Bool, Checked, List, Origins, Set, Text, Uint};

const fn flag(name: &'static str, kind: super::Kind, default: &'static str, help: &'static str) -> FlagSpec {
    FlagSpec::new(name, kind, default, help)
}

pub(super) const FLAGS: &[FlagSpec] = &[
    flag("cert-file", Text, "", "File with the certificate of the client port.")
        .yaml("client-transport-security.cert-file"),
    flag("key-file", Text, "", "File with the key of --cert-file.")
        .yaml("client-transport-security.key-file"),
    flag("client-cert-auth", Bool, "false", "Require a certificate from clients.")
        .yaml("client-transport-security.client-cert-auth"),
    flag(
        "client-cert-file",
        Text,
        "",
        "Certificate for connections to this member's own client port; has no effect here.",
    )
    .yaml("client-transport-security.client-cert-file"),
    flag("client-key-file", Text, "", "Key of --client-cert-file; has no effect here.")
        .yaml("client-transport-security.client-key-file"),
    flag("client-crl-file", Text, "", "File with the list of revoked client certificates.")
        .yaml("ClientTLSInfo.CRLFile"),
    flag("client-cert-allowed-hostname", List, "", "Host names that are allowed in client certificates.")
        .yaml("client-transport-security.allowed-hostname"),
    flag("trusted-ca-file", Text, "", "File with the trusted CA certificates for client certificates.")
        .yaml("client-transport-security.trusted-ca-file"),
    flag("auto-tls", Bool, "false", "Create a self-signed certificate for the client port.")
        .yaml("client-transport-security.auto-tls"),
    flag(
        "peer-cert-file",
        Text,
        "",
        "File with the certificate for the peer port and for connections to other members.",
    )
    .yaml("peer-transport-security.cert-file"),
    flag("peer-key-file", Text, "", "File with the key of --peer-cert-file.")
        .yaml("peer-transport-security.key-file"),
    flag("peer-client-cert-auth", Bool, "false", "Require a certificate from other members.")
        .yaml("peer-transport-security.client-cert-auth"),
    flag(
        "peer-client-cert-file",
        Text,
        "",
        "File with the certificate for connections to other members, if it is not --peer-cert-file.",
    )
    .yaml("peer-transport-security.client-cert-file"),
    flag("peer-client-key-file", Text, "", "File with the key of --peer-client-cert-file.")
        .yaml("peer-transport-security.client-key-file"),
    flag(
        "peer-trusted-ca-file",
        Text,
        "",
        "File with the trusted CA certificates for members' certificates.",
    )
    .yaml("peer-transport-security.trusted-ca-file"),
    flag("peer-cert-allowed-cn", List, "", "Common names that are allowed in members' certificates.")
        .yaml("peer-transport-security.allowed-cn"),
    flag("peer-cert-allowed-hostname", List, "", "Host names that are allowed in members' certificates.")
        .yaml("peer-transport-security.allowed-hostname"),
    flag("peer-auto-tls", Bool, "false", "Create a self-signed certificate for the peer port.")
        .yaml("peer-transport-security.auto-tls"),
    flag("self-signed-cert-validity", Uint, "1", "Validity of self-signed certificates, in years."),
    flag("peer-crl-file", Text, "", "File with the list of revoked members' certificates.")
        .yaml("PeerTLSInfo.CRLFile"),
    flag(
        "peer-skip-client-san-verification",
        Bool,
        "false",
        "Do not compare the address of a member with its certificate.",
    )
    .yaml("peer-transport-security.skip-client-san-verification"),
    flag("cipher-suites", List, "", "TLS cipher suites, with Go's names; if empty, the defaults."),
    flag(
        "tls-min-version",
        Checked(&["", "TLS1.2", "TLS1.3"]),
        "TLS1.2",
        "Minimum TLS version: TLS1.2 or TLS1.3.",
    ),
    flag(
        "tls-max-version",
        Checked(&["", "TLS1.2", "TLS1.3"]),
        "",
        "Maximum TLS version: TLS1.2 or TLS1.3; if empty, the newest.",
    ),
    flag("cors", Origins, "*", "Origins that may send requests from browsers; * allows all."),
    flag(
        "host-whitelist",
        Set,
        "*",
        "Host names that are accepted in HTTP requests without TLS; * allows all.",
    ),
];

pub(super) const AUTH: &[FlagSpec] = &[
    flag(
        "auth-token",
        Text,
        "simple",
        "Type of tokens: 'simple', or 'jwt' with its options. If empty, users cannot log in with passwords.",
    ),
    flag("bcrypt-cost", Uint, "10", "Cost of password hashing: 4 to 31."),
    flag("auth-token-ttl", Uint, "300", "Time for which a simple token is valid, in seconds."),
];
