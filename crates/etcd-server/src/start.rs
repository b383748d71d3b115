//! Starts the parts of a member in order.

use etcd_config::Config;
use etcd_replica::Engine;
use prometheus_client::registry::Registry;

use crate::autopilot::{Autopilot, Waiting};
use crate::bootstrap::{self, BootstrapSource};
use crate::clients::{ClientPorts, Clients};
use crate::disk;
use crate::member::Member;
use crate::peers::Peers;
use crate::ports::Ports;
use crate::process;
use crate::settings::Settings;
use crate::start_error::StartError;
use crate::tls::MemberTls;

/// Starts all parts of a member that need no other members.
///
/// Errors in the description of the cluster are the most frequent ones, so the cluster is resolved first. All ports
/// are open before anything is written to disk. With an autopilot, the cluster is found last, through the open ports.
pub(crate) async fn start(config: &Config, autopilot: Option<Autopilot>) -> Result<Member, StartError> {
    let descriptors = process::client_descriptors()?;
    let mut settings = Settings::new(config);
    settings.engine.autopilot = autopilot.as_ref().map(|autopilot| autopilot.options(&settings.bootstrap));
    if settings.lock_memory {
        process::lock_memory()?;
    }
    let bootstrap = BootstrapSource::find(&settings, autopilot.as_ref()).await?;
    config.check_listeners()?;
    let tokens = settings.tokens.load()?;
    let tls = MemberTls::load(&settings.tls, bootstrap.is_first_start())?;
    let ports = Ports::bind(&settings.ports).await?;
    let autopilot = match autopilot {
        Some(autopilot) => {
            let waiting = Waiting::start(&autopilot, &settings.clients, &ports.clients, &tls)?;
            Some((autopilot, waiting))
        }
        None => None,
    };
    let client_ports = ClientPorts::new(&settings.clients, ports.clients, tls.clone(), descriptors)?;

    let mut early_peers = None;
    let find_cluster = async {
        match &autopilot {
            Some((autopilot, waiting)) => {
                autopilot.search(&settings, &tls, &ports.peers, waiting, &mut early_peers).await
            }
            None => bootstrap::resolve(&settings).await,
        }
    };
    let stored = disk::open(bootstrap, &settings, Box::pin(find_cluster)).await?;
    if let Some(peers) = early_peers {
        peers.drain();
        peers.join().await;
    }
    let mut registry = Registry::default();
    let network = settings.peers.network(tls.peer());
    let engine = Engine::start(settings.engine, stored, network, tokens, &mut registry)?;
    let peers = Peers::serve(&settings.peers, ports.peers, &tls, engine.peer_routes());
    let clients = Clients::new(&settings.clients, &engine, client_ports, registry, autopilot.as_ref());
    Ok(Member { peers, engine, clients, tls, autopilot })
}
