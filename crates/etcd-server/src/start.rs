//! Starts the parts of a member in order.

use etcd_repair::{Intent, Plan};
use etcd_replica::{Engine, Stored};
use prometheus_client::registry::Registry;

use crate::bootstrap::{self, BootstrapSource};
use crate::clients::{ClientPorts, Clients};
use crate::disk;
use crate::listeners::Port;
use crate::member::Member;
use crate::peers::Peers;
use crate::ports::Ports;
use crate::process;
use crate::settings::Settings;
use crate::start_error::StartError;
use crate::starter::Starter;
use crate::tls::MemberTls;
use crate::waiting::{Monitors, Waiting};

/// Starts all parts of a member that need no other members. After an error, all ports are closed.
///
/// Errors in the description of the cluster are the most frequent ones, so the cluster is resolved first. All ports
/// are open before anything is written to disk. With an autopilot, the cluster is found last, through the open ports.
pub(crate) async fn start(starter: &mut Starter<'_>, plan: Plan) -> Result<Member, StartError> {
    let (config, autopilot, repair) = (starter.config, starter.autopilot.clone(), starter.repair.clone());
    let descriptors = process::client_descriptors()?;
    let mut settings = Settings::new(config);
    settings.engine.autopilot = autopilot.as_ref().map(|autopilot| autopilot.options(&settings.bootstrap));
    settings.disk.force_new_cluster &= starter.intent == Intent::Force;
    if settings.lock_memory {
        process::lock_memory()?;
    }
    let bootstrap = BootstrapSource::find(&settings, starter.needs_new_id(plan)).await?;
    config.check_listeners()?;
    let tokens = settings.tokens.load()?;
    let tls = MemberTls::load(&settings.tls, bootstrap.is_first_start())?;
    let ports = Ports::bind(&settings.ports).await?;
    let monitors = Monitors {
        repair: repair.monitor().clone(),
        autopilot: autopilot.as_ref().map(|autopilot| autopilot.monitor.clone()),
    };
    let show = || Waiting::start(&monitors, starter.has_run, &settings.clients, &ports.clients, &tls);
    let mut waiting = starter.may_wait.then(show).transpose()?;
    let client_ports = ClientPorts::new(&settings.clients, ports.clients, tls.clone(), descriptors)?;

    let stored = open(starter, bootstrap, &settings, &tls, &ports.peers, waiting.as_ref()).await;
    let mut registry = Registry::default();
    let network = settings.peers.network(tls.peer());
    let engine = stored.and_then(|stored| {
        repair.opened(plan, std::mem::replace(&mut starter.intent, Intent::Resume))?;
        Ok(Engine::start(settings.engine, stored, network, tokens, &mut registry)?)
    });
    if let (Err(_), Some(waiting)) = (&engine, &mut waiting) {
        waiting.stop().await;
    }
    let engine = engine?;
    let peers = Peers::serve(&settings.peers, ports.peers, &tls, engine.peer_routes());
    let clients =
        Clients::new(&settings.clients, &engine, client_ports, registry, &monitors, waiting.as_ref());
    Ok(Member { peers, engine, clients, tls, autopilot, repair, waiting })
}

/// Opens the log and the database. A member without a log first finds its cluster.
async fn open(
    starter: &Starter<'_>,
    bootstrap: BootstrapSource,
    settings: &Settings,
    tls: &MemberTls,
    ports: &[Port],
    waiting: Option<&Waiting>,
) -> Result<Stored, StartError> {
    let mut early_peers = None;
    let find_cluster = async {
        match starter.autopilot.as_ref().zip(waiting) {
            Some((autopilot, waiting)) => {
                let is_removed = starter.intent == Intent::Rejoin;
                autopilot.search(settings, is_removed, tls, ports, waiting, &mut early_peers).await
            }
            None => bootstrap::resolve(settings).await,
        }
    };
    let stored = disk::open(bootstrap, settings, Box::pin(find_cluster)).await;
    if let Some(peers) = early_peers {
        peers.drain();
        peers.join().await;
    }
    stored
}
