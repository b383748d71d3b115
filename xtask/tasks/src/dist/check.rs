//! Runs the static programs in a directory that has nothing else, as in an image made `FROM scratch`.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;

use anyhow::{Context as _, bail};
use etcd_testkit::{reserve_ports, wait_until};

use super::PROGRAMS;
use super::stage::copy;

const DEADLINE: Duration = Duration::from_secs(60);

/// A name that only `/etc/hosts` of the empty root has.
const HOST: &str = "member.test";

/// Starts a member, and lets the tools use it.
pub(super) fn run_in_empty_root(release: &Path, scratch: &Path) -> anyhow::Result<()> {
    let root = scratch.join("root");
    fs::create_dir_all(&root)?;
    for program in PROGRAMS {
        copy(&release.join(program.name), &root.join(program.name))?;
        run(&root, program.name, &["--version"]).or_else(|_| run(&root, program.name, &["version"]))?;
    }
    let ports = reserve_ports(2).context("no free ports")?;
    let (client, peer) = (ports[0].get(), ports[1].get());
    let flags = [
        "--data-dir=/data".to_owned(),
        format!("--listen-client-urls=http://127.0.0.1:{client}"),
        format!("--advertise-client-urls=http://127.0.0.1:{client}"),
        format!("--listen-peer-urls=http://127.0.0.1:{peer}"),
        format!("--initial-advertise-peer-urls=http://127.0.0.1:{peer}"),
        format!("--initial-cluster=default=http://127.0.0.1:{peer}"),
    ];
    let log = scratch.join("member.log");
    let _member = Running(inside(&root, "etcd").args(&flags).stderr(File::create(&log)?).spawn()?);
    let endpoints = format!("--endpoints=127.0.0.1:{client}");
    let put = wait_until("the member in an empty root", DEADLINE, || {
        run(&root, "etcdctl", &[&endpoints, "put", "greeting", "hello"]).map_err(|error| error.to_string())
    });
    put.with_context(|| fs::read_to_string(&log).unwrap_or_default())?;

    // Names are resolved without the libraries of the host, whatever else is configured there.
    fs::create_dir_all(root.join("etc"))?;
    fs::write(root.join("etc/hosts"), format!("127.0.0.1 {HOST}\n"))?;
    fs::write(root.join("etc/nsswitch.conf"), "hosts: myhostname mdns4 files dns\n")?;
    let endpoints = format!("--endpoints={HOST}:{client}");
    let found = run(&root, "etcdctl", &[&endpoints, "get", "greeting", "--print-value-only"])?;
    if found != "hello\n" {
        bail!("etcdctl found {found:?} instead of the value");
    }
    run(&root, "etcdctl", &[&endpoints, "snapshot", "save", "/backup.db"])?;
    run(&root, "etcdutl", &["snapshot", "status", "/backup.db"])?;
    Ok(())
}

/// A member that is killed when this is dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ended = self.0.kill();
        let _collected = self.0.wait();
    }
}

/// Returns the command that runs a program in `root`. It needs no privileges: the user is root only there.
fn inside(root: &Path, program: &str) -> Command {
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--root"]).arg(root).arg(format!("/{program}")).env_clear();
    command
}

fn run(root: &Path, program: &str, arguments: &[&str]) -> anyhow::Result<String> {
    let output = inside(root, program).args(arguments).output().context("cannot run unshare")?;
    if !output.status.success() {
        bail!("{program} {} failed: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
