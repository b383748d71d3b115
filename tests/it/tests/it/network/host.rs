//! A host with its own network, name servers and hosts file.

use std::process::Command;

use etcd_it::{DEADLINE, Scratch, Server, etcdctl, is_go_3_4};
use etcd_testkit::wait_until;

/// Is set for the process that runs in the namespaces.
const INSIDE: &str = "IT_INSIDE_NAMESPACES";

/// New user, network and mount namespaces. All ports are free in them.
pub(super) struct Host {
    scratch: Scratch,
}

impl Host {
    /// Runs the current test again in new namespaces. Returns `Some` in that process, and `None` in the original
    /// one after the test has passed.
    pub(super) fn enter() -> Option<Self> {
        if std::env::var_os(INSIDE).is_some() {
            return Some(Self::set_up());
        }
        let unshare = || {
            let mut command = Command::new("unshare");
            command.arg("-rnm");
            command
        };
        let can_unshare = unshare().args(["ip", "link"]).output().is_ok_and(|output| output.status.success());
        if is_go_3_4() {
            eprintln!("NOT TESTED: a host of its own: it needs etcd 3.7");
            return None;
        }
        if !can_unshare {
            etcd_it::skip("network namespaces cannot be created");
            return None;
        }
        let test = std::thread::current().name().unwrap().to_owned();
        let mut again = unshare();
        again.arg(std::env::current_exe().unwrap()).args(["--exact", &test, "--nocapture"]).env(INSIDE, "1");
        for name in ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"] {
            again.env_remove(name).env_remove(name.to_lowercase());
        }
        let output = again.output().unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(output.status.success() && text.contains("1 passed"), "{text}");
        None
    }

    fn set_up() -> Self {
        let host = Self { scratch: Scratch::new() };
        for (file, text) in [("hosts", "127.0.0.1 localhost\n"), ("resolv.conf", "")] {
            host.write(file, text);
            host.run(&format!("mount --bind {} /etc/{file}", host.scratch.text(file)));
        }
        host.run("ip link set lo up");
        host
    }

    /// Replaces the text of `hosts` or `resolv.conf`.
    pub(super) fn write(&self, file: &str, text: &str) {
        std::fs::write(self.scratch.join(file), text).unwrap();
    }

    pub(super) fn run(&self, script: &str) {
        let output =
            Command::new("sh").args(["-ec", script]).current_dir(self.scratch.path()).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
    }

    /// Starts the server with the words of `line`.
    pub(super) fn etcd(&self, line: &str, variables: &[(&str, &str)]) -> Server {
        Server::start_with(&self.scratch, line.split_whitespace(), variables)
    }

    /// Starts member `m{n}` with its peer URL. It listens on `0.0.0.0`: for peers at 2380 + n, for clients at 4000 + n.
    pub(super) fn member(&self, n: u16, url: &str, more: &str, variables: &[(&str, &str)]) -> Server {
        let (scheme, _) = url.split_once(':').unwrap();
        let (peer, client) = (2380 + n, 4000 + n);
        let line = format!(
            "--name=m{n} --initial-advertise-peer-urls={url} --listen-peer-urls={scheme}://0.0.0.0:{peer} \
             --listen-client-urls=http://0.0.0.0:{client} --advertise-client-urls=http://127.0.0.1:{client} {more}"
        );
        self.etcd(&line, variables)
    }

    /// Starts a cluster of two members with these peer URLs.
    pub(super) fn pair(&self, urls: [&str; 2], more: &str, variables: &[(&str, &str)]) -> [Server; 2] {
        let more = format!("--initial-cluster=m0={},m1={} {more}", urls[0], urls[1]);
        [self.member(0, urls[0], &more, variables), self.member(1, urls[1], &more, variables)]
    }
}

/// Runs etcdctl with the words of `line` until it succeeds. A failure shows the output of `servers`.
pub(super) fn wait_for_etcdctl(line: &str, variables: &[(&str, &str)], servers: &[Server]) {
    let done = wait_until(line, DEADLINE, || {
        let output =
            Command::new(etcdctl()).args(line.split(' ')).envs(variables.iter().copied()).output().unwrap();
        if output.status.success() {
            Ok(())
        } else {
            Err(String::from_utf8_lossy(&output.stderr).into_owned())
        }
    });
    done.unwrap_or_else(|error| {
        panic!("{error}\n{}", servers.iter().map(Server::output).collect::<String>())
    });
}

/// Waits until a write at this endpoint succeeds.
pub(super) fn wait_for_write(endpoint: &str, servers: &[Server]) {
    wait_for_etcdctl(&format!("--endpoints={endpoint} put a b"), &[], servers);
}
