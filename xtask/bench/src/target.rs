//! The measured cluster: a new one, or a running one.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use etcd_testkit::{Cluster, Probe, Security, Usage, listener_on};

use crate::echo::Echo;
use crate::options::{Run, Spread};

/// A cluster to measure.
#[derive(Debug)]
pub(crate) struct Target {
    /// Its name in tables.
    pub(crate) label: String,
    /// Its binary; `None` for a running cluster.
    pub(crate) binary: Option<PathBuf>,
    /// The server version that its first member reports.
    pub(crate) version: String,
    probes: Vec<Probe>,
    /// host:port of each member.
    addresses: Vec<String>,
    /// Whether the members use TLS.
    pub(crate) is_tls: bool,
    /// The processes of the members; empty if they are not all known on this machine.
    pids: Vec<u32>,
    cluster: Option<Cluster>,
    _echo: Option<Echo>,
}

impl Target {
    /// Starts a new cluster of `binary`.
    pub(crate) fn start(binary: &Path, run: &Run, security: Security) -> anyhow::Result<Self> {
        let mut builder = Cluster::builder(binary).members(usize::try_from(run.members)?);
        builder = builder.security(vec![security.clone()]);
        for argument in &run.server_argument {
            builder = builder.argument(argument);
        }
        if let Some(directory) = &run.directory {
            builder = builder.parent_directory(directory);
        }
        let cluster = builder.start().with_context(|| format!("cannot start {}", binary.display()))?;
        let mut target = Self::of(cluster.client_urls(), &security)?;
        target.pids = cluster.members().iter().filter_map(etcd_testkit::Member::pid).collect();
        target.label = label(binary);
        target.binary = Some(binary.to_owned());
        target.cluster = Some(cluster);
        Ok(target)
    }

    /// Connects to a running cluster. Finds its processes if they run on this machine.
    pub(crate) fn running(endpoints: &[String]) -> anyhow::Result<Self> {
        let mut target = Self::of(endpoints.iter().map(|endpoint| url(endpoint)).collect(), &Security::Auto)?;
        target.pids = target.addresses.iter().filter_map(|address| local_pid(address)).collect();
        if target.pids.len() < target.addresses.len() {
            eprintln!(
                "cannot find the processes of all members on this machine: no CPU and memory will be measured"
            );
            target.pids.clear();
        }
        Ok(target)
    }

    /// Starts a server that answers all reads with a value of this size. Its CPU time counts for the load client.
    pub(crate) fn echo(value_size: u64) -> anyhow::Result<Self> {
        let echo = Echo::start(vec![0; usize::try_from(value_size)?].into())?;
        Ok(Self {
            label: "echo".into(),
            binary: None,
            version: "tonic".into(),
            probes: Vec::new(),
            addresses: vec![echo.address.to_string()],
            is_tls: false,
            pids: Vec::new(),
            cluster: None,
            _echo: Some(echo),
        })
    }

    /// Does not verify certificates of https URLs.
    fn of(urls: Vec<String>, security: &Security) -> anyhow::Result<Self> {
        let probes: Vec<_> = urls.iter().map(|url| Probe::with_security(url, "", security)).collect();
        let Some(first) = probes.first() else { bail!("no endpoints") };
        let version = first.version()?.server;
        let addresses = urls.iter().map(|url| host_and_port(url).to_owned()).collect();
        let is_tls = urls.iter().any(|url| url.starts_with("https://"));
        let label = urls.join(",");
        Ok(Self {
            label,
            binary: None,
            version,
            probes,
            addresses,
            is_tls,
            pids: Vec::new(),
            cluster: None,
            _echo: None,
        })
    }

    /// Returns the addresses for `count` connections.
    pub(crate) fn spread(&self, count: u64, spread: Spread) -> anyhow::Result<Vec<String>> {
        let count = usize::try_from(count)?;
        let chosen: Vec<&String> = match spread {
            Spread::All => self.addresses.iter().collect(),
            Spread::Leader => vec![&self.addresses[self.leader()?]],
            Spread::Follower => {
                let leader = &self.addresses[self.leader()?];
                vec![
                    self.addresses
                        .iter()
                        .find(|other| *other != leader)
                        .context("the cluster has no follower")?,
                ]
            }
        };
        Ok(chosen.into_iter().cycle().take(count).cloned().collect())
    }

    /// Returns the CPU time and memory of each member; empty if the processes are unknown.
    pub(crate) fn usage(&self) -> anyhow::Result<Vec<Usage>> {
        let read =
            |pid: &u32| Usage::read(*pid).with_context(|| format!("the member with process id {pid} ended"));
        self.pids.iter().map(read).collect()
    }

    /// Returns the processes of the members.
    pub(crate) fn pids(&self) -> &[u32] {
        &self.pids
    }

    /// Stops all members of a new cluster, and starts them again.
    pub(crate) fn restart(&mut self) -> anyhow::Result<()> {
        let cluster = self.cluster.as_mut().context("only a new cluster can be restarted")?;
        let members = cluster.members().len();
        (0..members).try_for_each(|member| cluster.stop(member).map(drop))?;
        (0..members).try_for_each(|member| cluster.start(member))?;
        cluster.wait_for_leader()?;
        self.pids = cluster.members().iter().filter_map(etcd_testkit::Member::pid).collect();
        Ok(())
    }

    fn leader(&self) -> anyhow::Result<usize> {
        for (index, probe) in self.probes.iter().enumerate() {
            if probe.metrics()?.is_leader() {
                return Ok(index);
            }
        }
        bail!("{} has no leader", self.label)
    }
}

/// Returns the last two parts of a path, such as `bin/etcd` or `release/etcd`.
pub(crate) fn label(binary: &Path) -> String {
    let names: Vec<_> = binary.iter().collect();
    let last: PathBuf = names[names.len().saturating_sub(2)..].iter().collect();
    last.display().to_string()
}

fn url(endpoint: &str) -> String {
    if endpoint.contains("://") { endpoint.to_owned() } else { format!("http://{endpoint}") }
}

fn host_and_port(url: &str) -> &str {
    url.split_once("://").map_or(url, |(_, rest)| rest).trim_end_matches('/')
}

fn local_pid(address: &str) -> Option<u32> {
    let (host, port) = address.rsplit_once(':')?;
    let is_here = ["127.0.0.1", "localhost", "[::1]"].contains(&host);
    is_here.then(|| listener_on(port.parse().ok()?)?.ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_may_be_urls_or_addresses() {
        for endpoint in ["127.0.0.1:2379", "http://127.0.0.1:2379", "http://127.0.0.1:2379/"] {
            assert_eq!(host_and_port(&url(endpoint)), "127.0.0.1:2379");
        }
    }

    #[test]
    fn labels_are_short() {
        assert_eq!(label(Path::new("/usr/bin/etcd")), "bin/etcd");
        assert_eq!(label(Path::new("etcd")), "etcd");
    }

    #[test]
    fn only_local_processes_are_found() {
        assert_eq!(local_pid("10.0.0.1:2379"), None);
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        assert_eq!(local_pid(&address), Some(std::process::id()));
    }
}
