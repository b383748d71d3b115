//! Writers that remember all acknowledged writes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::{Client, ConnectOptions, GetOptions};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use crate::load::{connect, despite_elections, wait_for_more};

const WRITERS: usize = 8;
/// Timeout of a request. After it, the result is unknown.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(6);

/// Writers on all endpoints. Each key is written once.
pub(super) struct Load {
    ledger: Arc<Ledger>,
    writers: Vec<JoinHandle<()>>,
}

#[derive(Default)]
struct Ledger {
    acknowledged: Mutex<BTreeMap<String, String>>,
    count: AtomicUsize,
    unknown: AtomicUsize,
    over: AtomicBool,
}

impl Load {
    pub(super) fn start(runtime: &Runtime, urls: &[String]) -> Self {
        let ledger = Arc::new(Ledger::default());
        let writers = (0..WRITERS)
            .map(|writer| runtime.spawn(write(writer, urls.to_vec(), Arc::clone(&ledger))))
            .collect();
        Self { ledger, writers }
    }

    /// Waits until `more` further puts are acknowledged.
    pub(super) fn wait_for_progress(&self, more: usize) {
        wait_for_more("acknowledged put", more, || self.ledger.count.load(Ordering::Relaxed));
    }

    /// Stops the writers. Returns all acknowledged keys with their values.
    pub(super) fn stop(self, runtime: &Runtime) -> BTreeMap<String, String> {
        self.ledger.over.store(true, Ordering::Relaxed);
        for writer in self.writers {
            runtime.block_on(writer).unwrap();
        }
        let acknowledged = std::mem::take(&mut *self.ledger.acknowledged.lock().unwrap());
        let unknown = self.ledger.unknown.load(Ordering::Relaxed);
        eprintln!("{} puts acknowledged, {unknown} with unknown outcome", acknowledged.len());
        acknowledged
    }
}

/// Checks that every member has all acknowledged puts, and that all other keys have correct values too.
pub(crate) fn assert_nothing_lost(
    runtime: &Runtime,
    urls: &[String],
    acknowledged: &BTreeMap<String, String>,
) {
    for url in urls {
        let found = runtime.block_on(read_all(url));
        let lost: Vec<_> =
            acknowledged.iter().filter(|(key, value)| found.get(*key) != Some(value)).collect();
        assert!(lost.is_empty(), "{} of {} are lost at {url}: {lost:?}", lost.len(), acknowledged.len());
        for (key, value) in &found {
            assert_eq!(*value, value_of(key), "{key} at {url}");
        }
    }
}

/// Returns one client for each member, with a timeout for every request.
pub(super) async fn clients(urls: &[String]) -> Vec<Client> {
    let options = ConnectOptions::new().with_timeout(REQUEST_TIMEOUT);
    let mut clients = Vec::new();
    for url in urls {
        clients.push(Client::connect([url], Some(options.clone())).await.unwrap());
    }
    clients
}

async fn write(writer: usize, urls: Vec<String>, ledger: Arc<Ledger>) {
    let mut clients = clients(&urls).await;
    for number in 0.. {
        if ledger.over.load(Ordering::Relaxed) {
            return;
        }
        let key = format!("writer{writer}/{number}");
        let member = (writer + number) % clients.len();
        if clients[member].put(key.clone(), value_of(&key), None).await.is_ok() {
            ledger.acknowledged.lock().unwrap().insert(key.clone(), value_of(&key));
            ledger.count.fetch_add(1, Ordering::Relaxed);
        } else {
            ledger.unknown.fetch_add(1, Ordering::Relaxed);
            // The member is down. The writer continues with the next one after a short pause.
            tokio::time::sleep(Duration::from_millis(5)).await; // between two looks
        }
    }
}

pub(crate) fn value_of(key: &str) -> String {
    format!("the value of {key}")
}

async fn read_all(url: &str) -> BTreeMap<String, String> {
    let client = connect(url).await;
    // Linearizable, because another member may have acknowledged the last put. The data is still that of this member.
    let get = |client: Client| async move {
        // A fast server gets more keys than the default size allows.
        let mut keys = client.kv_client().max_decoding_message_size(usize::MAX);
        keys.get("writer", Some(GetOptions::new().with_prefix())).await
    };
    let response = despite_elections(&client, get).await;
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    response.kvs().iter().map(|kv| (text(kv.key()), text(kv.value()))).collect()
}
