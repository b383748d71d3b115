//! The gRPC proxy: answers the calls of clients, and shares what it can between them.

mod cache;
mod call;
mod cluster;
mod counted;
mod feeds;
mod flags;
mod frame;
mod kv;
mod lease;
mod leasing;
mod limited;
mod members;
mod metrics;
mod namespace;
mod pages;
mod service;
mod watch;

use std::sync::Arc;
use std::time::Duration;

use etcd_cli::{Failure, chain};
use etcd_clientv3::{Balancing, Settings};
use etcd_http::{Options, Routes, Workers, serve};
use etcd_net::Endpoint;
use etcd_tls::{Acceptor, Tls, reload_changed_files};
use futures_util::future::join_all;
use prometheus_client::registry::Registry;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::command::notify_ready;
use crate::limits::max_connections;
use crate::port::listen;
use call::own_headers;
use cluster::Cluster;
pub(crate) use flags::Flags;
use metrics::Metrics;
use pages::Pages;
use service::{ClientPort, Proxy};

/// The body of all requests and responses.
type Body = tonic::body::Body;

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// The maximum number of open TLS handshakes.
const MAX_HANDSHAKES: usize = 1024;

/// The time limit for open calls when the proxy stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// The pause before a failed read is repeated.
const PAUSE: Duration = Duration::from_secs(1);

/// Serves clients until `shutdown` is ready.
///
/// # Errors
/// If the flags are invalid, or a port cannot be opened.
pub(crate) async fn run(
    flags: &Flags,
    profiles: Option<Routes>,
    shutdown: impl Future<Output = ()>,
) -> Result<(), Failure> {
    flags.check()?;
    let client_tls = flags.client_tls()?.map(load).transpose()?;
    let member_tls = load(flags.member_tls()?)?;
    let listener = listen(&flags.listen_addr).await?;
    info!(address = flags.listen_addr, "listening for gRPC proxy client requests");

    let mut registry = Registry::default();
    let metrics = Metrics::register(&mut registry);
    let cluster = Cluster::new(client_settings(flags, flags.endpoints().await?, &member_tls));
    let proxy = Proxy::new(Arc::new(cluster), metrics, flags.call_options());
    if profiles.is_some() {
        info!(path = "/debug/pprof", "gRPC proxy enabled pprof");
    }
    let pages = Pages::new(proxy.clone(), Arc::new(registry), profiles);

    let mut shutdown = std::pin::pin!(shutdown);
    if flags.experimental_serializable_ordering {
        tokio::select! {
            () = read_newest(&proxy) => {}
            () = &mut shutdown => return Ok(()),
        }
    }
    let options = |tls: Option<&Arc<Tls>>| Options {
        tls: tls.map(|tls| Acceptor::new("client", Arc::clone(tls), MAX_HANDSHAKES)),
        http2: Some(flags.http2_options()),
        max_connections: max_connections(1),
        drain_timeout: DRAIN_TIMEOUT,
        ..Options::default()
    };
    let drain = CancellationToken::new();
    let mut ports = Vec::new();
    if !flags.metrics_addr.is_empty() {
        let endpoint = Endpoint::parse(&flags.metrics_addr);
        let tls = if endpoint.tls() == Some(true) {
            let missing = || flags::error("--metrics-addr with https needs --cert-file and --key-file");
            Some(client_tls.as_ref().ok_or_else(missing)?)
        } else {
            None
        };
        let listener = listen(endpoint.address()).await?;
        info!(address = flags.metrics_addr, "gRPC proxy listening for metrics");
        let (pages, options, drain) = (pages.clone(), options(tls), drain.clone());
        ports.push(tokio::spawn(async move {
            serve(listener, pages, options, &Workers::default(), drain).await;
        }));
    }
    let port = ClientPort { proxy: proxy.clone(), pages };
    let (options, until) = (options(client_tls.as_ref()), drain.clone());
    ports.push(tokio::spawn(async move {
        serve(listener, port, options, &Workers::default(), until).await;
    }));
    info!(address = flags.listen_addr, "started gRPC proxy");
    notify_ready();

    tokio::select! {
        () = proxy.register(shutdown) => {}
        () = proxy.sync_endpoints(flags.endpoints_auto_sync_interval) => {}
        () = own_keys(&proxy) => {}
        _ = join_all(client_tls.into_iter().chain([member_tls]).map(reload_changed_files)) => {}
    }
    if let Some(leasing) = &proxy.leasing {
        leasing.stop().await;
    }
    proxy.stopping.cancel();
    drain.cancel();
    for port in ports {
        // The port has its own timeout. This one only applies if the port hangs.
        drop(timeout(DRAIN_TIMEOUT * 2, port).await);
    }
    info!(address = flags.listen_addr, "stop listening gRPC proxy client requests");
    Ok(())
}

fn client_settings(flags: &Flags, endpoints: Vec<String>, tls: &Arc<Tls>) -> Settings {
    Settings {
        tls: flags.has_member_tls().then(|| Arc::clone(tls)),
        balancing: Balancing::RoundRobin,
        // The clients of the proxy have their own time limits and retries.
        wait_for_ready: false,
        dial_timeout: Duration::from_secs(5),
        keepalive_time: Some(flags.dial_keepalive_time).filter(|time| !time.is_zero()),
        keepalive_timeout: flags.dial_keepalive_timeout,
        keepalive_while_idle: flags.permit_without_stream,
        max_response_bytes: flags.max_recv_bytes,
        // Many clients may not read their responses.
        stream_window_bytes: 256 << 10,
        ..Settings::new(endpoints)
    }
}

fn load(options: etcd_tls::Options) -> Result<Arc<Tls>, Failure> {
    Tls::load(options).map_err(|error| flags::error(chain(&error)))
}

/// Owns keys, if this is enabled. Runs until it is dropped.
async fn own_keys(proxy: &Proxy) {
    match &proxy.leasing {
        Some(leasing) => leasing.run().await,
        None => std::future::pending().await,
    }
}

/// Waits for the newest revision of the cluster.
async fn read_newest(proxy: &Proxy) {
    info!("waiting for linearized read from cluster to recover ordering");
    while let Err(error) = proxy.read_newest(&own_headers()).await {
        warn!(error = error.message(), "ordering recovery failed, retrying in 1s");
        sleep(PAUSE).await;
    }
}
