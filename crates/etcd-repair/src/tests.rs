mod fetch;
mod plan;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use etcd_convert::Location;
use etcd_membership::{Change, Member, MemberId};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{ConfChange, Entry, EntryType, HardState};
use etcd_storage::{Batch, Bucket, Storage};
use etcd_wal::{FsDisk, Metadata, Wal};
use tempfile::TempDir;

use crate::{Options, Repair};

const CLUSTER: u64 = 7;
const TIMELINE: &str = "0/a";

/// The stopped member 1. Its log adds the members, and has nothing else.
struct Stopped {
    options: Options,
    _directory: TempDir,
}

impl Stopped {
    /// `urls` are those of the members 1, 2, and so on.
    fn new(urls: &[&str]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let location = Location::new(directory.path(), None);
        write_database(&location.snap, 1, "old");
        etcd_snapshot::write_timeline(&location.snap, TIMELINE.parse().unwrap()).unwrap();
        let metadata = Metadata { node_id: 1, cluster_id: CLUSTER };
        let mut wal = Wal::create(Arc::new(FsDisk), &location.wal, metadata, wal_options()).unwrap();
        let entries: Vec<Entry> = urls.iter().zip(1..).map(|(url, id)| addition(member(id, url))).collect();
        wal.append(&entries, Some(&HardState { term: 2, vote: 2, commit: urls.len() as u64 }), true).unwrap();
        let options = Options {
            location,
            name: "m1".to_owned(),
            peer_urls: vec![urls[0].to_owned()],
            initial_cluster: String::new(),
            may_repair: true,
            has_autopilot: false,
        };
        Self { options, _directory: directory }
    }

    /// Returns the repair of a new process.
    fn start(&self) -> Repair {
        Repair::new(self.options.clone())
    }

    fn location(&self) -> &Location {
        &self.options.location
    }

    fn files(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let (mut files, mut directories) = (BTreeMap::new(), vec![self.location().root.clone()]);
        while let Some(directory) = directories.pop() {
            for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
                if path.is_dir() {
                    directories.push(path);
                } else {
                    files.insert(path.clone(), fs::read(path).unwrap());
                }
            }
        }
        files
    }
}

fn member(id: u64, url: &str) -> Member {
    let peer_urls = vec![url.to_owned()];
    Member {
        id: MemberId::new(id),
        peer_urls,
        is_learner: false,
        name: format!("m{id}"),
        client_urls: Vec::new(),
    }
}

fn addition(member: Member) -> Entry {
    let index = member.id.get();
    let (kind, context) = Change::Add(member).encode();
    let change = ConfChange { id: 0, r#type: kind as i32, node_id: index, context: context.into() };
    Entry { index, term: 1, r#type: EntryType::EntryConfChange as i32, data: change.encode_to_vec().into() }
}

fn wal_options() -> etcd_wal::Options {
    etcd_wal::Options { segment_bytes: 1 << 14, no_sync: true, ..etcd_wal::Options::default() }
}

/// Writes a database with one value, which is large enough for a segment.
fn write_database(directory: &Path, index: u64, text: &str) {
    fs::create_dir_all(directory).unwrap();
    let storage = Storage::open(etcd_storage::Options::new(directory.join("db"))).unwrap();
    let mut batch = Batch::new(index);
    batch.put(Bucket::KEY, "revision", row(text));
    storage.write(batch).unwrap();
    storage.close().unwrap();
}

fn row(text: &str) -> Vec<u8> {
    let value = text.repeat(1000).into();
    etcd_proto::mvccpb::KeyValue { key: "k".into(), value, ..Default::default() }.encode_to_vec()
}
