//! Fills a database, writes a snapshot of it to a second file during further writes, and reads the copy.

use std::error::Error;
use std::io::Write as _;

use etcd_storage::{Batch, Bucket, Compression, Options, Storage, receive};

fn main() -> Result<(), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    let storage = Storage::open(Options::new(dir.path().join("first")))?;
    for consistent_index in 1..=1000u64 {
        let mut batch = Batch::new(consistent_index);
        batch.put(Bucket::KEY, consistent_index.to_be_bytes().to_vec(), format!("value {consistent_index}"));
        storage.write(batch)?;
    }

    let snapshot = storage.snapshot()?;
    let mut later = Batch::new(1001);
    later.delete(Bucket::KEY, 1u64.to_be_bytes().to_vec());
    storage.write(later)?;

    let mut stream = Vec::new();
    let sent = snapshot.write_to(&mut stream)?;
    let path = dir.path().join("second");
    let consistent_index = receive(&path, Compression::Zstd, &mut stream.as_slice())?.consistent_index;

    let copy = Storage::open(Options::new(path))?;
    let first = copy.get(Bucket::KEY, &1u64.to_be_bytes())?.unwrap_or_default();
    let text = String::from_utf8_lossy(&first);
    writeln!(
        std::io::stdout(),
        "sent {sent} bytes as of index {consistent_index}; the first row is {text:?}"
    )?;
    copy.close()?;
    storage.close()?;
    Ok(())
}
