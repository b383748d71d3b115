//! The flags that all members of a cluster share, and the services behind them.

use std::path::PathBuf;

use etcd_it::{Scratch, TestCluster, server};
use etcd_testkit::{DiscoveryService, DnsServer, MemberSpec, Zone, initial_cluster};

use super::{THREE, destroy, voters};

/// The `--initial-cluster-token`.
pub(super) const TOKEN: &str = "secret-of-the-autopilot-tests";

const DOMAIN: &str = "example.com";

/// The source of the seeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Seeds {
    List,
    Dns,
    TokenV2,
    TokenV3,
}

/// The way in which the members get the size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SizeIn {
    /// A change needs a restart.
    Flag,
    File,
}

/// The configuration of an operator. The cluster has the first members of a [`TestCluster`]; its others are spare hosts.
pub(super) struct Setup {
    size_in: SizeIn,
    size: usize,
    hosts: Vec<MemberSpec>,
    source: Source,
    scratch: Scratch,
}

enum Source {
    List,
    Dns(DnsServer),
    Token { flags: Vec<String>, _service: DiscoveryService },
}

impl Setup {
    /// Prepares a cluster of three members.
    pub(super) fn new(cluster: &TestCluster, seeds: Seeds, size_in: SizeIn) -> Self {
        let scratch = Scratch::new();
        let source = match seeds {
            Seeds::List => Source::List,
            Seeds::Dns => Source::Dns(DnsServer::start(&Zone::new(DOMAIN)).unwrap()),
            Seeds::TokenV2 => {
                let service = DiscoveryService::start(&server(), scratch.path(), true).unwrap();
                let flags = vec![format!("--discovery={}", service.set_size_v2("cluster", "3").unwrap())];
                Source::Token { flags, _service: service }
            }
            Seeds::TokenV3 => {
                let service = DiscoveryService::start(&server(), scratch.path(), false).unwrap();
                service.set_size_v3("cluster", "3").unwrap();
                let endpoints = format!("--discovery-endpoints={}", service.url());
                Source::Token {
                    flags: vec!["--discovery-token=cluster".to_owned(), endpoints],
                    _service: service,
                }
            }
        };
        let hosts = cluster.members().iter().map(|member| member.spec().clone()).collect();
        let mut setup = Self { size_in, size: 0, hosts, source, scratch };
        setup.set_size(3);
        setup
    }

    /// Changes the size, and the list or the records of the seeds. A discovery token keeps its first members.
    pub(super) fn set_size(&mut self, size: usize) {
        self.size = size;
        let fresh = self.scratch.join("size.new");
        std::fs::write(&fresh, size.to_string()).unwrap();
        std::fs::rename(fresh, self.size_file()).unwrap();
        if let Source::Dns(server) = &mut self.source {
            let add =
                |zone: Zone, host: &MemberSpec| zone.service("etcd-server", "127.0.0.1", host.peer_port);
            server.replace(&self.hosts[..size].iter().fold(Zone::new(DOMAIN), add)).unwrap();
        }
    }

    /// Starts a member.
    pub(super) fn start(&self, cluster: &mut TestCluster, index: usize) {
        self.start_with(cluster, index, &[]);
    }

    /// Starts a member with `more` flags, which replace the shared ones.
    pub(super) fn start_with(&self, cluster: &mut TestCluster, index: usize, more: &[&str]) {
        let size = match self.size_in {
            SizeIn::Flag => format!("--cluster-size={}", self.size),
            SizeIn::File => format!("--cluster-size-file={}", self.size_file().display()),
        };
        let mut flags = self.bootstrap_flags();
        flags.extend([size, "--stabilization-time=1s".to_owned()]);
        flags.extend(more.iter().map(ToString::to_string));
        cluster.start_with_flags(index, &flags).unwrap();
    }

    /// Starts a member without the autopilot.
    pub(super) fn start_plain(&self, cluster: &mut TestCluster, index: usize) {
        cluster.start_with_flags(index, &self.bootstrap_flags()).unwrap();
    }

    /// Starts the first three members, and returns their ids as soon as they vote.
    pub(super) fn found(&self, cluster: &mut TestCluster) -> Vec<u64> {
        THREE.into_iter().for_each(|index| self.start(cluster, index));
        voters(cluster, &THREE)
    }

    /// Kills one of the first three members, and starts it without its data. Checks that it gets a vote with a new id, and that
    /// the others keep theirs.
    pub(super) fn replace(&self, cluster: &mut TestCluster, index: usize) {
        let before = voters(cluster, &THREE);
        destroy(cluster, index);
        self.start(cluster, index);
        let after = voters(cluster, &THREE);
        assert_eq!(THREE.map(|other| after[other] != before[other]), THREE.map(|other| other == index));
    }

    /// Gives the current size to the first three members: restarts them one by one, unless they read it from the file.
    pub(super) fn roll_out(&self, cluster: &mut TestCluster) {
        for index in THREE.into_iter().filter(|_| self.size_in == SizeIn::Flag) {
            self.restart_with(cluster, index, &[]);
        }
    }

    /// Stops a member, starts it like [`start_with`](Self::start_with), and waits until it is healthy.
    pub(super) fn restart_with(&self, cluster: &mut TestCluster, index: usize, more: &[&str]) {
        cluster.stop(index).unwrap();
        self.start_with(cluster, index, more);
        cluster.wait_for_health(index).unwrap();
    }

    fn bootstrap_flags(&self) -> Vec<String> {
        let mut flags = match &self.source {
            Source::List => vec![format!("--initial-cluster={}", initial_cluster(&self.hosts[..self.size]))],
            Source::Dns(server) => vec![
                format!("--discovery-srv={DOMAIN}"),
                format!("--discovery-srv-nameserver={}", server.address()),
            ],
            Source::Token { flags, .. } => flags.clone(),
        };
        flags.push(format!("--initial-cluster-token={TOKEN}"));
        flags
    }

    fn size_file(&self) -> PathBuf {
        self.scratch.join("size")
    }
}
