//! Writes a key and reads it.
#![expect(clippy::print_stdout, reason = "an example")]

use etcd_mvcc::{Options, Store};
use etcd_proto::etcdserverpb::{PutRequest, RangeRequest};
use etcd_storage::Storage;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let dir = tempfile::tempdir()?;
    let storage = Storage::open(etcd_storage::Options::new(dir.path().join("db")))?;
    let (store, mut writer) = Store::open(storage, Options::default())?;

    // The number is the index of the log entry that asks for the change.
    let mut txn = writer.begin(1);
    txn.put(&PutRequest { key: "foo".into(), value: "bar".into(), ..PutRequest::default() })?;
    println!("written at revision {}", txn.commit()?.revision);

    let (found, _revision) = store.range(&RangeRequest { key: "foo".into(), ..RangeRequest::default() })?;
    println!("{:?}", found.kvs[0].value);
    Ok(())
}
