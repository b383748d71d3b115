//! The first commands of `README.md`: a newcomer inspects a cluster and saves a backup.

use std::path::Path;
use std::process::{Command, Stdio};

use etcd_it::{Running, Scratch, cluster, etcdctl, etcdutl, is_go_3_4, start};

/// The second member of `cargo xtask cluster up`.
const SECOND: &str = "127.0.0.1:2389";

/// The defaults are too short for a busy machine.
const TIMEOUTS: &str = "--dial-timeout=30s --command-timeout=30s";

/// Returns the `etcdctl` commands of the section for newcomers.
fn commands(readme: &str) -> Vec<&str> {
    let (_, section) = readme.split_once("## Two commands\n").expect("the section for newcomers");
    let (section, _) = section.split_once("\n## ").expect("a section after it");
    section.lines().filter(|line| line.starts_with("etcdctl ")).collect()
}

#[test]
fn the_first_commands_work() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: etcdctl snapshot save: etcdutl is newer than the server");
        return;
    }
    let readme = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../README.md");
    let readme = std::fs::read_to_string(readme).unwrap();
    let commands = commands(&readme);
    let mut cluster = start(cluster(3));
    cluster.wait_for_names();
    let (urls, scratch) = (cluster.client_urls(), Scratch::new());
    // The default endpoint is the first member of `cargo xtask cluster up`.
    let shell = |line: &str| {
        let line = line.replace(SECOND, &urls[1]);
        let script = format!("etcdctl() {{ \"$0\" --endpoints={} {TIMEOUTS} \"$@\"; }}; {line}", urls[0]);
        let mut shell = Command::new("sh");
        shell.args(["-c", &script]).arg(etcdctl()).current_dir(scratch.path());
        shell
    };
    for line in &commands {
        if line.starts_with("etcdctl console") {
            // `exec` replaces the shell, so killing this process stops the console.
            let mut console = shell(&line.replace("etcdctl console", "exec \"$0\" console"));
            let console =
                console.env("ETCDCTL_ENDPOINTS", &urls[0]).stdin(Stdio::piped()).stdout(Stdio::piped());
            let address = Running::new(console.spawn().unwrap()).output_until("\n");
            assert!(address.starts_with("http://127.0.0.1:"), "{address}");
            continue;
        }
        let output = shell(line).output().unwrap();
        // `explain` may say that this machine is slow.
        let is_right =
            output.status.success() || line.starts_with("etcdctl explain") && output.status.code() == Some(1);
        assert!(is_right, "{line}: {output:?}");
    }
    for part in ["put", "get", "explain", "snapshot save backup.db", "console"] {
        assert!(commands.iter().any(|line| line.contains(part)), "{part}: {commands:?}");
    }
    let status = Command::new(etcdutl()).args(["snapshot", "status"]).arg(scratch.join("backup.db")).output();
    assert!(status.as_ref().is_ok_and(|output| output.status.success()), "{status:?}");
}
