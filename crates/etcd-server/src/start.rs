//! Starts the parts of a member in order.

use etcd_config::Config;
use etcd_replica::Engine;
use prometheus_client::registry::Registry;

use crate::bootstrap::BootstrapSource;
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
/// are open before anything is written to disk.
pub(crate) async fn start(config: &Config) -> Result<Member, StartError> {
    let descriptors = process::client_descriptors()?;
    let settings = Settings::new(config);
    if settings.lock_memory {
        process::lock_memory()?;
    }
    let bootstrap = BootstrapSource::find(&settings).await?;
    config.check_listeners()?;
    let tokens = settings.tokens.load()?;
    let tls = MemberTls::load(&settings.tls, bootstrap.is_first_start())?;
    let ports = Ports::bind(&settings.ports).await?;
    let client_ports = ClientPorts::new(&settings.clients, ports.clients, tls.clone(), descriptors)?;

    let stored = disk::open(bootstrap, &settings).await?;
    let mut registry = Registry::default();
    let network = settings.peers.network(tls.peer());
    let engine = Engine::start(settings.engine, stored, network, tokens, &mut registry)?;
    let peers = Peers::serve(&settings.peers, ports.peers, &tls, &engine);
    let clients = Clients::new(&settings.clients, &engine, client_ports, registry);
    Ok(Member { peers, engine, clients, tls })
}
