//! Serves `/v2/keys` from memory.
//!
//! Start it with `cargo run -p etcd-v2api --example keys`. Then run `curl -X PUT http://127.0.0.1:2379/v2/keys/foo -d
//! value=bar` and `curl http://127.0.0.1:2379/v2/keys/foo` in another terminal.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use etcd_api::metrics::Metrics;
use etcd_api::{Api, Options};
use etcd_proto::etcdserverpb::Request;
use etcd_v2api::{LeaderInfo, LeaderStats, SelfStats, V2, V2Options, WriteError};
use etcd_v2store::{Event, Expiry, Limits, Sink, Stats, Store, View, Watch, WatchId, WatchOptions};
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

#[path = "../../etcd-api/tests/it/memory.rs"]
mod memory;

/// Keys that are not replicated.
struct Local(Mutex<Store>);

impl Local {
    fn with<T>(&self, work: impl FnOnce(&mut Store) -> T) -> T {
        work(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[async_trait]
impl V2 for Local {
    fn rejection(&self) -> Option<&'static str> {
        None
    }

    fn view(&self) -> View {
        self.with(|store| store.view())
    }

    fn watch(
        &self,
        path: &str,
        options: WatchOptions,
        sink: Box<dyn Sink>,
    ) -> Result<Watch, etcd_v2store::Error> {
        self.with(|store| store.watch(path, options, sink))
    }

    fn unwatch(&self, id: &WatchId) {
        self.with(|store| store.unwatch(id));
    }

    /// Only supports setting and deleting a key.
    async fn write(&self, request: Request) -> Result<Arc<Event>, WriteError> {
        let key = request.path.strip_prefix("/1").unwrap_or(&request.path);
        let written = self.with(|store| match request.method.as_str() {
            "DELETE" => store.delete(key, request.dir, request.recursive),
            _ => store.set(key, request.dir, &request.val, Expiry::NEVER),
        });
        Ok(written?)
    }

    fn counters(&self) -> (Arc<Stats>, usize) {
        self.with(|store| (Arc::clone(store.stats()), store.watchers()))
    }

    fn self_stats(&self) -> SelfStats {
        let leader = LeaderInfo { leader: String::new(), uptime: "0s".to_owned(), start_time: String::new() };
        SelfStats {
            name: "local".to_owned(),
            id: String::new(),
            state: "StateLeader".to_owned(),
            start_time: String::new(),
            leader,
            received: 0,
            received_per_second: 0.0,
            received_bytes_per_second: 0.0,
            sent: 0,
            sent_per_second: 0.0,
            sent_bytes_per_second: 0.0,
        }
    }

    async fn leader_stats(&self) -> Option<LeaderStats> {
        Some(LeaderStats { leader: String::new(), followers: BTreeMap::new() })
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let keys = Arc::new(Local(Mutex::new(Store::new(Limits::default()))));
    let replica = Arc::new(memory::Memory::default());
    let mut registry = Registry::default();
    let requests = etcd_v2api::register_metrics(&mut registry, Arc::clone(&keys) as Arc<dyn V2>);
    let metrics = Metrics::register(&mut registry);
    let routes = etcd_v2api::router(replica.clone(), keys, V2Options::default(), requests);
    let api = Api::new(replica, Options::default(), metrics, Arc::new(registry)).with_http(routes);
    let listener = TcpListener::bind("127.0.0.1:2379").await?;
    let (workers, options) = (etcd_http::Workers::default(), etcd_http::Options::default());
    etcd_http::serve(listener, api.into_service(), options, &workers, CancellationToken::new()).await;
    Ok(())
}
