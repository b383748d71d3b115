//! The services through which the members of a new cluster find each other.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::ValueEnum;
use etcd_testkit::{DiscoveryService, DnsServer, MemberSpec, Security, TokenService, Zone};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use crate::cargo;

/// The DNS zone that is served while the members start.
const ZONE: &str = "cluster.example.com";

/// How the members of a new cluster find each other.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
pub(super) enum Bootstrap {
    /// Every member gets the addresses of all members
    #[default]
    Static,
    /// With a discovery service and its URL (v2)
    Discovery,
    /// With a discovery service over gRPC (v3)
    DiscoveryV3,
    /// With DNS SRV records
    Dns,
}

/// The services that new members need to find each other. They stop when this is dropped: members with a log
/// do not need them any more.
#[derive(Debug)]
pub(super) struct Helper {
    tokens: Option<TokenService>,
    service: Option<DiscoveryService>,
    dns: Option<DnsServer>,
    /// Directory for data and log of the service; must be dropped after it.
    place: TempDir,
    /// Flags for every member; empty for the static bootstrap.
    pub(super) flags: Vec<String>,
}

/// The binaries to run.
pub(super) struct Programs<'a> {
    /// The binary of the members.
    pub(super) server: &'a Path,
    /// An etcd binary to run as the discovery service, instead of the default.
    pub(super) discovery: Option<&'a Path>,
}

impl Helper {
    /// Starts the services that `bootstrap` needs. The token must be new.
    pub(super) fn start(
        bootstrap: Bootstrap,
        programs: &Programs<'_>,
        place: TempDir,
        members: &[MemberSpec],
        token: &str,
    ) -> anyhow::Result<Self> {
        let size = members.len().to_string();
        let mut helper = Self { tokens: None, service: None, dns: None, place, flags: Vec::new() };
        match (bootstrap, programs.discovery) {
            (Bootstrap::Static, _) => {}
            (Bootstrap::Discovery, Some(etcd)) => {
                let service = helper.etcd(etcd, true)?;
                helper.flags = vec![format!("--discovery={}", service.set_size_v2(token, &size)?)];
                helper.service = Some(service);
            }
            (Bootstrap::Discovery, None) => {
                let service = TokenService::start(&discovery_service()?, helper.place.path())?;
                let url = service.token(&size)?;
                println!("members register with a discovery service: {url}");
                helper.flags = vec![format!("--discovery={url}")];
                helper.tokens = Some(service);
            }
            (Bootstrap::DiscoveryV3, etcd) => {
                let service = helper.etcd(etcd.unwrap_or(programs.server), false)?;
                service.set_size_v3(token, &size)?;
                let endpoint = service.url().trim_start_matches("http://");
                println!("members register with an etcd: {endpoint}, /_etcd/registry/{token}/");
                helper.flags =
                    vec![format!("--discovery-token={token}"), format!("--discovery-endpoints={endpoint}")];
                helper.service = Some(service);
            }
            (Bootstrap::Dns, _) => {
                let service = if members.iter().any(is_secure) { "etcd-server-ssl" } else { "etcd-server" };
                let zone = members.iter().fold(Zone::new(ZONE), |zone, member| {
                    zone.service(service, "localhost", member.peer_port)
                });
                let server = DnsServer::start(&zone)?;
                let address = server.address();
                println!("members look up _{service}._tcp.{ZONE} at the name server {address}");
                helper.flags =
                    vec![format!("--discovery-srv={ZONE}"), format!("--discovery-srv-nameserver={address}")];
                helper.dns = Some(server);
            }
        }
        Ok(helper)
    }

    /// Starts an etcd as the service for v2 or v3 discovery.
    fn etcd(&self, binary: &Path, v2: bool) -> anyhow::Result<DiscoveryService> {
        DiscoveryService::start(binary, self.place.path(), v2).context(
            "the discovery service must be an etcd with the v2 keys API (v3: the JSON gateway); choose another one with \
             --discovery-service",
        )
    }
}

/// Returns the path of this project's discovery service: `ETCD_DISCOVERY_SERVICE_BIN`, or a fresh build.
fn discovery_service() -> anyhow::Result<PathBuf> {
    if let Some(path) = std::env::var_os("ETCD_DISCOVERY_SERVICE_BIN") {
        return Ok(path.into());
    }
    eprintln!("building the discovery service");
    let [program] = cargo::build(["etcd-discovery-service"], "cluster", "")?;
    Ok(program)
}

fn is_secure(member: &MemberSpec) -> bool {
    member.security != Security::Plain
}

impl Bootstrap {
    /// Returns the advertised peer URL of a member. SRV records contain the name `localhost`, not the address.
    pub(super) fn peer_url(self, member: &MemberSpec) -> String {
        let url = member.peer_url();
        if self == Self::Dns { url.replace("127.0.0.1", "localhost") } else { url }
    }
}
