//! Rules for imports between crates: each crate has a layer, and imports only listed crates of lower layers.

use super::Problem;
use super::packages::Package;

/// Layer, crate, and the crates of this workspace that it may import.
const LAYERS: &[(u8, &str, &[&str])] = &[
    (0, GO_SYNTAX, &[]),
    (0, "etcd-proto", &[]),
    (0, "etcd-membership", &[]),
    (0, "etcd-tls", &[]),
    (0, "etcd-net", &[]),
    (0, "etcd-lease", &[]),
    (0, "etcd-auth", &[]),
    (0, "etcd-v2store", &[]),
    (0, "etcd-bolt", &[]),
    (0, "etcd-grpc", &[]),
    (0, "etcd-metrics", &[]),
    (0, "etcd-failpoints", &[]),
    (0, "etcd-files", &[]),
    (1, "etcd-config", &["etcd-membership"]),
    (1, "etcd-autopilot", &["etcd-membership"]),
    (1, "etcd-recovery", &["etcd-proto", "etcd-membership"]),
    (1, "etcd-http", &["etcd-tls", "etcd-net"]),
    (1, "etcd-clientv3", &["etcd-proto", "etcd-tls", "etcd-net"]),
    (1, "etcd-dns", &["etcd-membership", "etcd-net"]),
    (1, "etcd-storage", &["etcd-files", "etcd-metrics"]),
    (1, "etcd-wal", &["etcd-files", "etcd-proto"]),
    (2, "etcd-cli", &["etcd-clientv3"]),
    (2, "etcd-discovery", &["etcd-proto", "etcd-membership", "etcd-tls", "etcd-net", "etcd-clientv3"]),
    (2, "etcd-consensus", &["etcd-proto", "etcd-metrics", "etcd-wal"]),
    (2, "etcd-mvcc", &["etcd-proto", "etcd-metrics", "etcd-storage"]),
    (
        2,
        "etcd-transport",
        &[
            "etcd-proto",
            "etcd-membership",
            "etcd-metrics",
            "etcd-tls",
            "etcd-net",
            "etcd-http",
            "etcd-autopilot",
            "etcd-recovery",
        ],
    ),
    (
        3,
        "etcd-proxy",
        &[
            "etcd-proto",
            "etcd-metrics",
            "etcd-tls",
            "etcd-net",
            "etcd-cli",
            "etcd-grpc",
            "etcd-clientv3",
            "etcd-http",
            "etcd-dns",
        ],
    ),
    (3, "etcd-bootstrap", &["etcd-membership", "etcd-net", "etcd-discovery", "etcd-dns"]),
    (3, "etcd-watch", &["etcd-proto", "etcd-mvcc"]),
    (
        3,
        "etcd-apply",
        &[
            "etcd-proto",
            "etcd-membership",
            "etcd-lease",
            "etcd-auth",
            "etcd-v2store",
            "etcd-storage",
            "etcd-mvcc",
        ],
    ),
    (
        4,
        "etcd-snapshot",
        &["etcd-files", "etcd-proto", "etcd-membership", "etcd-bolt", "etcd-storage", "etcd-apply"],
    ),
    (
        4,
        "etcd-api",
        &["etcd-proto", "etcd-membership", "etcd-grpc", "etcd-metrics", "etcd-http", "etcd-watch"],
    ),
    (
        5,
        "etcd-convert",
        &[
            "etcd-files",
            "etcd-proto",
            "etcd-membership",
            "etcd-recovery",
            "etcd-bolt",
            "etcd-storage",
            "etcd-wal",
            "etcd-apply",
            "etcd-snapshot",
        ],
    ),
    (5, "etcd-v2api", &["etcd-proto", "etcd-membership", "etcd-metrics", "etcd-v2store", "etcd-api"]),
    (5, "etcd-telemetry", &["etcd-net", "etcd-config", "etcd-api"]),
    (
        6,
        "etcd-replica",
        &[
            "etcd-api",
            "etcd-apply",
            "etcd-auth",
            "etcd-autopilot",
            "etcd-consensus",
            "etcd-files",
            "etcd-http",
            "etcd-lease",
            "etcd-membership",
            "etcd-metrics",
            "etcd-mvcc",
            "etcd-proto",
            "etcd-recovery",
            "etcd-snapshot",
            "etcd-storage",
            "etcd-telemetry",
            "etcd-transport",
            "etcd-v2api",
            "etcd-v2store",
            "etcd-wal",
            "etcd-watch",
        ],
    ),
    (
        6,
        "etcd-newcomer",
        &[
            "etcd-autopilot",
            "etcd-bootstrap",
            "etcd-convert",
            "etcd-discovery",
            "etcd-dns",
            "etcd-files",
            "etcd-membership",
            "etcd-transport",
        ],
    ),
    (
        6,
        "etcd-repair",
        &[
            "etcd-convert",
            "etcd-files",
            "etcd-membership",
            "etcd-proto",
            "etcd-recovery",
            "etcd-snapshot",
            "etcd-storage",
            "etcd-telemetry",
            "etcd-transport",
            "etcd-wal",
        ],
    ),
    (7, "etcd-server", ANY_BELOW),
    (6, "etcdutl", ANY_BELOW),
    (
        8,
        "etcd-discovery-service",
        &[
            "etcd-metrics",
            "etcd-tls",
            "etcd-net",
            "etcd-http",
            "etcd-config",
            "etcd-telemetry",
            "etcd-server",
        ],
    ),
];

/// Every crate of a higher layer may import this one: without a feature, it is empty.
const FAILPOINTS: &str = "etcd-failpoints";

/// Every crate may import this one, also in layer 0: it has no dependencies.
const GO_SYNTAX: &str = "etcd-go-syntax";

/// The crate may import all crates of lower layers.
const ANY_BELOW: &[&str] = &["*"];

/// Programs without a layer. Clients import the wire contracts, but no part of the server.
const CLIENTS: &[(&str, &[&str])] = &[
    (
        "etcdctl",
        &[
            "etcd-autopilot",
            "etcd-recovery",
            "etcd-cli",
            "etcd-clientv3",
            "etcd-proto",
            "etcd-membership",
            "etcd-tls",
            "etcd-net",
            "etcd-dns",
        ],
    ),
    ("xtask", &[]),
    ("xtask-tasks", &["etcd-testkit", "xtask"]),
    ("xtask-cluster", &["etcd-testkit", "xtask"]),
    ("xtask-codegen", &[]),
    ("etcd-bench", &["etcd-proto", "etcd-testkit", "etcd-tls"]),
    ("etcd-testkit", &[]),
    ("etcd-it", &["etcd-proto", "etcd-testkit"]),
];

/// Returns every import that the tables do not allow. Dependencies that only tests use are always allowed.
pub(super) fn check(packages: &[Package]) -> Vec<Problem> {
    let mut problems = Vec::new();
    for package in packages {
        let manifest = format!("{}/Cargo.toml", package.place);
        let Some((layer, allowed)) = rule_for(&package.name) else {
            if package.is_product() {
                problems.push(Problem::new(
                    manifest,
                    1,
                    "this crate has no layer: add it to `LAYERS` in xtask/tasks/src/tidy/layers.rs",
                ));
            }
            continue;
        };
        for dependency in package.dependencies.iter().filter(|d| d.is_internal && d.is_normal) {
            let name = dependency.name.as_str();
            let below = layer_of(name).is_none_or(|theirs| layer.is_none_or(|ours| theirs < ours));
            let listed = allowed == ANY_BELOW || allowed.contains(&name) || name == FAILPOINTS;
            if !(below && listed || name == GO_SYNTAX) {
                let text =
                    format!("{} must not import {name}; it may import {}", package.name, list(allowed));
                problems.push(Problem::new(manifest.clone(), 1, text));
            }
        }
    }
    problems
}

fn rule_for(name: &str) -> Option<(Option<u8>, &'static [&'static str])> {
    let on_layer = LAYERS.iter().find(|(_, known, _)| *known == name);
    let client = CLIENTS.iter().find(|(known, _)| *known == name);
    on_layer
        .map(|(layer, _, allowed)| (Some(*layer), *allowed))
        .or_else(|| client.map(|(_, allowed)| (None, *allowed)))
}

fn layer_of(name: &str) -> Option<u8> {
    LAYERS.iter().find(|(_, known, _)| *known == name).map(|(layer, _, _)| *layer)
}

fn list(allowed: &[&str]) -> String {
    match allowed {
        [] => "no crate of this workspace".to_owned(),
        names if names == ANY_BELOW => "crates of lower layers".to_owned(),
        names => names.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::packages::Dependency;

    fn package(name: &str, imports: &[&str], is_normal: bool) -> Package {
        let dependency = |name: &&str| Dependency {
            name: (*name).to_owned(),
            requirement: "=0.1.0".into(),
            is_normal,
            is_internal: true,
        };
        Package {
            name: name.into(),
            description: None,
            place: format!("crates/{name}"),
            manifest: format!("/w/crates/{name}/Cargo.toml").into(),
            dependencies: imports.iter().map(dependency).collect(),
            has_library: true,
            examples: 1,
            enables_failpoints: false,
        }
    }

    #[test]
    fn layers_import_only_lower_layers() {
        for (layer, name, allowed) in LAYERS {
            for import in allowed.iter().filter(|import| **import != "*") {
                assert!(layer_of(import).unwrap() < *layer, "{name} imports {import}");
            }
        }
    }

    #[test]
    fn forbidden_imports_are_reported() {
        for (name, import) in [
            ("etcd-storage", "etcd-mvcc"),
            ("etcd-wal", "etcd-storage"),
            ("etcd-mvcc", "etcd-wal"),
            ("etcd-proto", "etcd-membership"),
            ("xtask", "etcd-server"),
            ("etcdutl", "etcd-server"),
        ] {
            let problems = check(&[package(name, &[import], true)]);
            assert_eq!(problems.len(), 1, "{name} -> {import}");
            assert!(problems[0].text.starts_with(&format!("{name} must not import {import}")));
        }
    }

    #[test]
    fn listed_imports_and_test_dependencies_are_allowed() {
        assert_eq!(check(&[package("etcd-mvcc", &["etcd-proto", "etcd-storage"], true)]), []);
        assert_eq!(check(&[package("etcd-server", &["etcd-api", "etcd-wal"], true)]), []);
        assert_eq!(check(&[package("etcd-wal", &["etcd-storage"], false)]), []);
        assert_eq!(check(&[package("etcd-membership", &[GO_SYNTAX], true)]), []);
    }

    #[test]
    fn a_new_crate_needs_a_layer() {
        let problems = check(&[package("etcd-common", &[], true)]);
        assert!(problems[0].text.contains("has no layer"));
    }
}
