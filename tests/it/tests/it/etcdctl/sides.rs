//! Both servers, and both programs `etcdctl` for each.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use etcd_it::{Ctl, Server, foreign, is_go_3_4, peer_etcd, server};

use super::hide::Replacements;
use crate::single_member::SingleMember;

/// A version of Go's etcd.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    /// Debian's 3.4.
    Old,
    /// The 3.5 of `cargo xtask peers`.
    Newer,
}

/// A server, and a program that calls it.
pub(super) struct Side {
    pub(super) lone: SingleMember,
    pub(super) ctl: Ctl,
    _server: Server,
}

/// The four pairs of a server and a program. Each pair has its own server, because most commands change it.
pub(super) struct Sides {
    /// This server and this `etcdctl`.
    pub(super) ours: Side,
    /// This server and Go's `etcdctl`.
    pub(super) our_server: Side,
    /// Go's server and this `etcdctl`.
    pub(super) our_ctl: Side,
    /// Go's server and Go's `etcdctl`. The others are compared with it.
    pub(super) go: Side,
}

impl Version {
    /// Returns the paths of `etcd` and `etcdctl`; `None` if there is nothing to compare with.
    fn programs(self) -> Option<[PathBuf; 2]> {
        if is_go_3_4() {
            eprintln!("NOT TESTED: the binary is a Go etcd");
            return None;
        }
        match self {
            Self::Old => Some([foreign("etcd")?, foreign("etcdctl")?]),
            Self::Newer => peer_etcd().map(|etcd| [etcd.clone(), etcd.with_file_name("etcdctl")]),
        }
    }

    /// Returns the commands that its `etcdctl help` lists.
    pub(super) fn commands(self) -> Option<BTreeSet<String>> {
        let [_, etcdctl] = self.programs()?;
        let help = Command::new(etcdctl).arg("help").env("ETCDCTL_API", "3").output().unwrap();
        let text = String::from_utf8(help.stdout).unwrap();
        let (_, list) = text.split_once("COMMANDS:").expect("a list of commands");
        let (list, _) = list.split_once("OPTIONS:").expect("options after it");
        let lines = list.lines().filter_map(|line| line.trim().split_once('\t'));
        Some(lines.map(|(name, _)| name.to_owned()).collect())
    }

    /// Starts all servers; `None` if there is nothing to compare with.
    pub(super) fn start(self) -> Option<Sides> {
        let [go, go_ctl] = self.programs()?;
        let (ours, our_ctl) = (server(), etcd_it::etcdctl());
        let side = |etcd: &PathBuf, etcdctl: &PathBuf| {
            let lone = SingleMember::new();
            // Many lines log in. With this cost, it takes no time.
            let server = lone.start_program_with(etcd, &["--bcrypt-cost=4"]);
            Side { ctl: Ctl::with_program(etcdctl.clone(), &[lone.spec.client_url()]), lone, _server: server }
        };
        Some(Sides {
            ours: side(&ours, &our_ctl),
            our_server: side(&ours, &go_ctl),
            our_ctl: side(&go, &our_ctl),
            go: side(&go, &go_ctl),
        })
    }
}

impl Side {
    /// Starts a member with these flags. Debian's `etcdctl` calls it.
    pub(super) fn with_flags(etcd: &Path, flags: &[&str]) -> Option<Self> {
        let lone = SingleMember::new();
        let ctl = Ctl::new(&[lone.spec.client_url()])?;
        let server = lone.start_program_with(etcd, flags);
        Some(Self { lone, ctl, _server: server })
    }
}

impl Sides {
    /// Runs `play` on all sides at the same time. Returns the results in the order of the fields.
    pub(super) fn each<T: Send>(&self, play: impl Fn(&Side) -> T + Sync) -> [T; 4] {
        std::thread::scope(|scope| {
            let play = &play;
            [&self.ours, &self.our_server, &self.our_ctl, &self.go]
                .map(|side| scope.spawn(move || play(side)))
                .map(|thread| thread.join().unwrap())
        })
    }

    /// Runs `play` on all sides. It must return the same texts for each, except for ids.
    pub(super) fn assert_same(&self, play: impl Fn(&Side) -> Vec<String> + Sync) {
        let [ours, our_server, our_ctl, go] = self.each(|side| {
            let hidden = Replacements::of(side);
            play(side).iter().map(|text| hidden.hide(text)).collect::<Vec<_>>()
        });
        assert_eq!(our_server, go, "this server, and Go's");
        assert_eq!(our_ctl, go, "this etcdctl with Go's server, and Go's");
        assert_eq!(ours, go, "this etcdctl with this server, and Go's with Go's");
    }
}
