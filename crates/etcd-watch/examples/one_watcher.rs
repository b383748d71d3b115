//! Watches one key, changes it, and prints the events.
#![expect(clippy::print_stdout, reason = "an example")]

use std::error::Error;

use etcd_mvcc::Store;
use etcd_proto::etcdserverpb::PutRequest;
use etcd_storage::Storage;
use etcd_watch::{Hub, Options, Response, Watch};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    let storage = Storage::open(etcd_storage::Options::new(dir.path().join("db")))?;
    let (store, mut writer) = Store::open(storage, etcd_mvcc::Options::default())?;

    let hub = Hub::start(store, Options::default())?;
    let stream = hub.stream();
    stream.watch(Watch { key: "foo".into(), ..Watch::default() })?;

    let mut txn = writer.begin(1);
    txn.put(&PutRequest { key: "foo".into(), value: "bar".into(), ..PutRequest::default() })?;
    txn.commit()?;

    // The first response confirms the watcher. The events follow, perhaps in the same batch.
    let mut changes = 0;
    while changes == 0 {
        for response in stream.batch().await? {
            if let Response::Events(events) = response {
                changes += events.events.len();
                println!("{} changes up to revision {}", events.events.len(), events.revision);
            }
        }
    }
    Ok(())
}
