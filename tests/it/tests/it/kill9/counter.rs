//! A number that only increases. A read must never return a smaller number than before.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use etcd_client::{Compare, CompareOp, Txn, TxnOp};
use etcd_it::DEADLINE;
use etcd_testkit::wait_until;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use super::ledger::clients;

const READERS: usize = 3;
const KEY: &str = "counter";

/// One writer and some readers. Each uses all endpoints in turn.
pub(super) struct Counter {
    shared: Arc<Shared>,
    tasks: Vec<JoinHandle<()>>,
}

#[derive(Default)]
struct Shared {
    /// The largest number that is certainly written: it was acknowledged or read.
    known: AtomicU64,
    /// The largest number that was sent.
    sent: AtomicU64,
    reads: AtomicU64,
    over: AtomicBool,
}

impl Counter {
    pub(super) fn start(runtime: &Runtime, urls: &[String]) -> Self {
        let shared = Arc::new(Shared::default());
        let mut tasks = vec![runtime.spawn(count(urls.to_vec(), Arc::clone(&shared)))];
        for reader in 0..READERS {
            tasks.push(runtime.spawn(read(reader, urls.to_vec(), Arc::clone(&shared))));
        }
        Self { shared, tasks }
    }

    /// Stops the clients after enough reads and writes. Fails if a reader has found a smaller number.
    pub(super) fn stop(self, runtime: &Runtime) {
        let far = wait_until("enough reads and writes", DEADLINE, || {
            let (known, reads) =
                (self.shared.known.load(Ordering::SeqCst), self.shared.reads.load(Ordering::SeqCst));
            let is_dead = self.tasks.iter().any(JoinHandle::is_finished);
            if (known > 20 && reads > 20) || is_dead {
                Ok(())
            } else {
                Err(format!("{known}, {reads} reads"))
            }
        });
        self.shared.over.store(true, Ordering::SeqCst);
        for task in self.tasks {
            runtime.block_on(task).unwrap();
        }
        let (known, reads) =
            (self.shared.known.load(Ordering::SeqCst), self.shared.reads.load(Ordering::SeqCst));
        eprintln!("counted to {known}, {reads} linearizable reads");
        far.unwrap();
    }
}

/// Writes 1, 2, 3, … A write with an unknown result may still be applied later. So each write has the
/// condition that the old number is smaller.
async fn count(urls: Vec<String>, shared: Arc<Shared>) {
    let mut clients = clients(&urls).await;
    for number in 1.. {
        if shared.over.load(Ordering::SeqCst) {
            return;
        }
        shared.sent.store(number, Ordering::SeqCst);
        let value = format!("{number:020}");
        // A missing key has no value to compare.
        let absent = Compare::version(KEY, CompareOp::Equal, 0);
        let smaller = Compare::value(KEY, CompareOp::Less, value.clone());
        let put = TxnOp::put(KEY, value, None);
        let create = Txn::new().when([absent]).and_then([put.clone()]);
        let txn = Txn::new().when([smaller]).and_then([put]).or_else([TxnOp::txn(create)]);
        let member = usize::try_from(number).unwrap() % clients.len();
        match clients[member].txn(txn).await {
            Ok(_) => drop(shared.known.fetch_max(number, Ordering::SeqCst)),
            Err(_) => tokio::time::sleep(Duration::from_millis(5)).await, // between two looks
        }
    }
}

async fn read(reader: usize, urls: Vec<String>, shared: Arc<Shared>) {
    let mut clients = clients(&urls).await;
    let members = clients.len();
    for turn in reader.. {
        if shared.over.load(Ordering::SeqCst) {
            return;
        }
        let known = shared.known.load(Ordering::SeqCst);
        match clients[turn % members].get(KEY, None).await {
            Ok(response) => {
                let number = response.kvs().first().map_or(0, |kv| kv.value_str().unwrap().parse().unwrap());
                let url = &urls[turn % members];
                assert!(
                    number >= known,
                    "{url} returned {number}, but {known} was written before: a stale read"
                );
                assert!(
                    number <= shared.sent.load(Ordering::SeqCst),
                    "{url} returned {number}, which was never sent"
                );
                shared.known.fetch_max(number, Ordering::SeqCst);
                shared.reads.fetch_add(1, Ordering::SeqCst);
            }
            Err(_) => tokio::time::sleep(Duration::from_millis(5)).await, // between two looks
        }
    }
}
