//! Runs commands on the hosts of the guide.

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use etcd_it::{DEADLINE, Scratch, assert_no_panic, discovery_service, etcdctl, etcdutl, peer_etcd, server};
use etcd_testkit::{ProcessId, Signal, wait_until};

use super::ground::Ground;

/// A server that was started by a command. It is killed when this is dropped.
pub(super) struct Running {
    child: Child,
    log: PathBuf,
}

impl Running {
    /// Returns its whole output.
    pub(super) fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Stops it with a signal, and waits until it has ended.
    pub(super) fn stop(mut self) {
        // A removed member may have ended already.
        let _sent = ProcessId::of(self.child.id()).map(|id| id.signal(Signal::TERM));
        self.exit_code();
    }

    /// Waits until it has ended, and returns its exit code.
    pub(super) fn exit_code(&mut self) -> Option<i32> {
        let status = wait_until("the server to end", DEADLINE, || {
            self.child.try_wait().unwrap().ok_or_else(|| "it runs".to_owned())
        });
        status.unwrap_or_else(|error| panic!("{error}\n{}", self.log())).code()
    }

    /// Waits until its output contains `text`.
    pub(super) fn wait_for_output(&self, text: &str) {
        let said = wait_until("the output of the server", DEADLINE, || {
            if self.log().contains(text) { Ok(()) } else { Err(format!("{text:?} is not in its log")) }
        });
        said.unwrap_or_else(|error| panic!("{error}\n{}", self.log()));
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ended = self.child.kill();
        let _collected = self.child.wait();
        let log = self.log();
        if std::thread::panicking() {
            let lines: Vec<&str> = log.lines().rev().take(15).collect();
            eprintln!("--- last lines of {}, newest first:\n{}", self.log.display(), lines.join("\n"));
        } else {
            assert_no_panic(&log);
        }
    }
}

/// The hosts. Each has its own directory.
pub(super) struct Machines {
    pub(super) ground: Ground,
    pub(super) scratch: Scratch,
    /// Environment variables of every command.
    pub(super) variables: Vec<(String, String)>,
    count: usize,
}

const HOSTS: [&str; 7] = ["infra0", "infra1", "infra2", "infra3", "infra4", "myetcd", "discovery"];

impl Machines {
    pub(super) fn new(ground: Ground) -> Self {
        let scratch = Scratch::new();
        let bin = scratch.join("bin");
        std::fs::create_dir(&bin).unwrap();
        std::os::unix::fs::symlink(server(), bin.join("etcd")).unwrap();
        std::os::unix::fs::symlink(discovery_service(), bin.join("etcd-discovery-service")).unwrap();
        let machines = Self { ground, scratch, variables: Vec::new(), count: 0 };
        machines.empty();
        machines
    }

    /// Adds `etcdctl` and `etcdutl` of this workspace to the `PATH`. If there is a newer Go etcd, it is
    /// called `etcd-go`.
    pub(super) fn use_own_tools(&self) {
        for (name, program) in [("etcdctl", etcdctl()), ("etcdutl", etcdutl())] {
            std::os::unix::fs::symlink(program, self.scratch.join("bin").join(name)).unwrap();
        }
        if let Some(go) = peer_etcd() {
            std::os::unix::fs::symlink(go, self.scratch.join("bin/etcd-go")).unwrap();
        }
    }

    /// Removes all files of the hosts. All hosts use the directories `certs`, `backup` and `config` of the first one.
    pub(super) fn empty(&self) {
        let first = self.directory("infra0");
        for host in HOSTS {
            let directory = self.directory(host);
            let _there_or_not = std::fs::remove_dir_all(&directory);
            std::fs::create_dir_all(&directory).unwrap();
            for shared in ["certs", "backup", "config"].into_iter().filter(|_| host != "infra0") {
                std::os::unix::fs::symlink(first.join(shared), directory.join(shared)).unwrap();
            }
        }
        for shared in ["backup", "config"] {
            std::fs::create_dir(first.join(shared)).unwrap();
        }
    }

    pub(super) fn directory(&self, host: &str) -> PathBuf {
        self.scratch.join(&format!("host-{host}"))
    }

    fn shell(&self, host: &str, script: &str) -> Command {
        let path = std::env::var("PATH").unwrap();
        let path = format!("{}:{path}", self.scratch.join("bin").display());
        let mut command = self.ground.shell(host, script);
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("ETCD_")) {
            command.env_remove(name);
        }
        command
            .current_dir(self.directory(host))
            .env("PATH", path)
            .env("ETCDCTL_API", "3")
            .envs(self.variables.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null());
        command
    }

    /// Starts a server.
    pub(super) fn start(&mut self, host: &str, script: &str) -> Running {
        self.count += 1;
        let log = self.scratch.join(&format!("{}-{host}.log", self.count));
        let file = File::create(&log).unwrap();
        let mut command = self.shell(host, script);
        let child = command.stdout(file.try_clone().unwrap()).stderr(file).spawn().unwrap();
        Running { child, log }
    }

    /// Repeats a command until it succeeds, because servers may still be starting. Returns its output.
    pub(super) fn run(&self, host: &str, script: &str) -> String {
        let output = wait_until(script, DEADLINE, || self.try_to(host, script));
        output.unwrap_or_else(|error| panic!("on {host}: {error}"))
    }

    /// Repeats a command until it prints the expected text, because some members may not have published their
    /// names yet.
    pub(super) fn run_until(&self, host: &str, script: &str, expected: &str) {
        let printed = wait_until(script, DEADLINE, || match self.try_to(host, script)? {
            said if said == expected => Ok(()),
            said => Err(format!("{said:?} is not {expected:?}")),
        });
        printed.unwrap_or_else(|error| panic!("on {host}: {error}"));
    }

    /// Runs a command once. Returns its output, or both outputs as the error if it fails.
    fn try_to(&self, host: &str, script: &str) -> Result<String, String> {
        let output = self.shell(host, script).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).trim_end().to_owned();
        if output.status.success() {
            Ok(text)
        } else {
            Err(format!("{text} {}", String::from_utf8_lossy(&output.stderr)))
        }
    }
}

/// Returns whether a script starts a server, which runs until it is stopped. Environment variables may come
/// first.
pub(super) fn is_server(script: &str) -> bool {
    let script = if script.starts_with("ETCD_") {
        &script[script.find("etcd ").unwrap_or_default()..]
    } else {
        script
    };
    ["etcd ", "etcd-go ", "etcd-discovery-service "].iter().any(|server| script.starts_with(server))
}
