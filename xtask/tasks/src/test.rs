//! `cargo xtask test`: runs all tests. Needs only the Rust toolchain and a C compiler.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use clap::Args;

use crate::steps::{Steps, check};
use crate::{cargo, peers, skipped};

/// The feature with which tests make a server fail.
const FAILPOINTS: &str = "etcd-server/failpoints";

/// The programs that tests run, the server first, and the variables that name them.
const PROGRAMS: [(&str, &str); 4] = [
    ("etcd", "ETCD_BIN"),
    ("etcd-discovery-service", "ETCD_DISCOVERY_SERVICE_BIN"),
    ("etcdctl", "ETCD_CTL_BIN"),
    ("etcdutl", "ETCD_UTL_BIN"),
];

/// Run all tests; needs only the Rust toolchain and a C compiler, and no root.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Build profile of the server for the integration tests
    #[arg(long, default_value = "dev", value_name = "PROFILE")]
    server_profile: String,
    /// Run only the tests and doc tests of this package
    #[arg(short, long, value_name = "PACKAGE")]
    package: Option<String>,
    /// Test filters and options for `cargo nextest run` or `cargo test`
    #[arg(last = true, value_name = "ARGUMENTS")]
    arguments: Vec<String>,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<ExitCode> {
    run_with(options, &[])
}

/// Generates the reference of flags and metrics. The tests that compare it with the documents also write it.
pub(crate) fn write_reference() -> anyhow::Result<ExitCode> {
    let options = Options {
        server_profile: "dev".into(),
        package: Some("etcd-it".into()),
        arguments: vec!["reference::".into()],
    };
    run_with(&options, &[("ETCD_IT_WRITE_REFERENCE", "1".into())])
}

fn run_with(options: &Options, more: &[(&'static str, PathBuf)]) -> anyhow::Result<ExitCode> {
    let mut steps = Steps::default();
    let mut environment = more.to_vec();
    let prepared = steps.run("build the binaries for the tests", || {
        environment.extend(prepare(options)?);
        Ok(())
    });
    if prepared {
        let nextest = has_nextest();
        if !nextest {
            eprintln!("cargo-nextest is not installed; `cargo test` runs instead, which is slower");
        }
        let (runner, doc) = commands(options, nextest);
        steps.run(runner_name(nextest), || run_tests(with(&runner, &environment)));
        if options.arguments.is_empty() {
            steps.run("doc tests", || check(with(&doc, &environment)));
        }
    }
    Ok(steps.finish())
}

/// Runs all tests as steps of a longer list.
pub(crate) fn add_to(steps: &mut Steps) {
    let options = Options { server_profile: "dev".into(), package: None, arguments: Vec::new() };
    let mut environment = Vec::new();
    let prepared = steps.run("test: build", || {
        environment = prepare(&options)?;
        Ok(())
    });
    if prepared {
        let (runner, doc) = commands(&options, has_nextest());
        steps.run("test", || run_tests(with(&runner, &environment)));
        steps.run("test: doc", || check(with(&doc, &environment)));
    }
}

/// Runs the cluster tests with the programs in the directory of a release, except for the tests that need failpoints.
pub(crate) fn check_release(release: &Path) -> anyhow::Result<()> {
    let options =
        Options { server_profile: "dev".into(), package: Some("etcd-it".into()), arguments: Vec::new() };
    let mut environment = vec![protoc()?, ("ETCD_IT_NO_FAILPOINTS", "1".into())];
    environment.extend(variables(PROGRAMS.map(|(name, _)| release.join(name)))?);
    let (runner, _doc) = commands(&options, has_nextest());
    run_tests(with(&runner, &environment))
}

/// Runs a test runner, and then lists the tests that were skipped.
fn run_tests(mut runner: Command) -> anyhow::Result<()> {
    let list = tempfile::NamedTempFile::new()?;
    runner.env(etcd_testkit::SKIPPED_LIST, list.path());
    let outcome = check(runner);
    eprint!("{}", skipped::summary(&std::fs::read_to_string(list.path())?));
    outcome
}

/// Builds the replacement for `protoc`, and returns it as an environment variable for cargo.
///
/// The integration tests use the crate `etcd-client` from crates.io. Its build script requires `protoc`.
pub(crate) fn protoc() -> anyhow::Result<(&'static str, PathBuf)> {
    let [program] = cargo::build(["xtask-protoc"], "dev", "")?;
    Ok(("PROTOC", program))
}

/// Builds the programs that tests find through environment variables.
fn prepare(options: &Options) -> anyhow::Result<Vec<(&'static str, PathBuf)>> {
    let mut environment = vec![protoc()?];
    let programs = PROGRAMS.map(|(name, _)| name);
    let mut built = match (&options.package, options.server_profile.as_str()) {
        // The tests need most of it anyway.
        (None, "dev") => cargo::build_all(programs, FAILPOINTS, &environment)?,
        (_, profile) => cargo::build(programs, profile, FAILPOINTS)?,
    };
    if let Some(server) = std::env::var_os("ETCD_BIN") {
        built[0] = server.into();
    }
    environment.extend(variables(built)?);
    Ok(environment)
}

/// Returns the variables with which tests find [`PROGRAMS`] at these paths, and the etcd of `cargo xtask peers`.
fn variables(paths: [PathBuf; 4]) -> anyhow::Result<Vec<(&'static str, PathBuf)>> {
    let mut variables: Vec<_> = PROGRAMS.map(|(_, variable)| variable).into_iter().zip(paths).collect();
    if std::env::var_os("ETCD_PEER_BIN").is_none() {
        let peer = peers::find(&peers::directory()?);
        variables.extend(peer.map(|path| ("ETCD_PEER_BIN", path)));
    }
    Ok(variables)
}

fn commands(options: &Options, nextest: bool) -> (Vec<String>, Vec<String>) {
    let words = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
    // With the features of the programs above, their crates need not be compiled once more.
    let all = || words(&format!("--workspace --features {FAILPOINTS}"));
    let scope = options.package.as_ref().map_or_else(all, |p| words(&format!("-p {p}")));
    let runner = if nextest {
        "nextest run --no-fail-fast --all-targets"
    } else {
        "test --no-fail-fast --all-targets"
    };
    let mut tests = [words(runner), scope.clone()].concat();
    if !options.arguments.is_empty() {
        if !nextest {
            tests.push("--".to_owned());
        }
        tests.extend(options.arguments.iter().cloned());
    }
    (tests, [words("test --doc"), scope].concat())
}

fn with(words: &[String], environment: &[(&str, PathBuf)]) -> Command {
    let words: Vec<_> = words.iter().map(String::as_str).collect();
    let mut command = cargo::cargo(&words);
    command.envs(environment.iter().map(|(name, value)| (name, value)));
    command
}

const fn runner_name(nextest: bool) -> &'static str {
    if nextest { "tests (cargo nextest)" } else { "tests (cargo test)" }
}

fn has_nextest() -> bool {
    let mut command = cargo::cargo(&["nextest", "--version"]);
    command.stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(package: Option<&str>, arguments: &[&str]) -> Options {
        Options {
            server_profile: "dev".into(),
            package: package.map(str::to_owned),
            arguments: arguments.iter().map(ToString::to_string).collect(),
        }
    }

    #[test]
    fn commands_for_both_runners() {
        let line = |options: &Options, nextest| commands(options, nextest).0.join(" ");
        let all = options(None, &[]);
        assert_eq!(
            line(&all, true),
            "nextest run --no-fail-fast --all-targets --workspace --features etcd-server/failpoints"
        );
        assert_eq!(
            line(&all, false),
            "test --no-fail-fast --all-targets --workspace --features etcd-server/failpoints"
        );
        let some = options(Some("etcd-wal"), &["repair"]);
        assert_eq!(line(&some, true), "nextest run --no-fail-fast --all-targets -p etcd-wal repair");
        assert_eq!(line(&some, false), "test --no-fail-fast --all-targets -p etcd-wal -- repair");
        assert_eq!(
            commands(&all, true).1.join(" "),
            "test --doc --workspace --features etcd-server/failpoints"
        );
    }
}
