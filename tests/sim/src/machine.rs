//! The real state machine of a running member.
//!
//! Its storage and its compactions have threads. They only work while the simulation waits for them, so a run does not
//! depend on their speed.

use std::error::Error;
use std::fs;
use std::ops::{Bound, ControlFlow};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use etcd_apply::{ClusterState, MembershipChange, Observer, Outcome, Reconfigure, Response};
use etcd_mvcc::{Budget, RangeError};
use etcd_proto::etcdserverpb::RangeRequest;
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{ConfChange, ConfState, Entry};
use etcd_recovery::Damage;
use etcd_storage::{Bucket, Compression, Failure, ScrubPosition, Storage};

use crate::history::{History, MAX_LEARNERS, cluster_of, digest_bytes};
use crate::requests;

/// A time that no run reaches.
const NEVER: Duration = Duration::from_secs(365 * 86_400);

/// An open database with its state machine. Responses are reduced to digests.
pub(crate) struct Machine {
    path: PathBuf,
    storage: Storage,
    inner: etcd_apply::Machine,
    cluster: ClusterState,
}

impl Machine {
    /// Opens or creates the database at `path`, which must have applied `history`.
    pub(crate) fn open(path: PathBuf, history: &History) -> Result<Self, Damage> {
        let mut options = etcd_storage::Options::new(&path);
        (options.batch_interval, options.batch_limit) = (NEVER, usize::MAX);
        (options.no_sync, options.owns_directory) = (true, true);
        let storage = Storage::open(options).map_err(damage)?;
        let cluster = ClusterState::new(cluster_of([]));
        let options = etcd_apply::Options { max_learners: MAX_LEARNERS, ..Default::default() };
        let inner = etcd_apply::Machine::open(storage.clone(), cluster.clone(), options).map_err(damage)?;
        let machine = Self { path, storage, inner, cluster };
        machine.assert_has(history);
        Ok(machine)
    }

    /// Applies the last entry of `history`. Returns the digest of its response.
    pub(crate) fn apply(&mut self, entry: &Entry, history: &History) -> Result<u64, Damage> {
        let mut client = Client(None);
        self.inner.apply(entry, &mut Applied(&history.conf_state), &mut client).map_err(damage)?;
        self.assert_has(history);
        let response = client.0.map_or(Ok(Vec::new()), encode).map_err(damage)?;
        // A compaction reports its errors only to the storage.
        self.storage.failure().map_or(Ok(()), |failure| Err(damage(failure)))?;
        Ok(digest_bytes(0, &response))
    }

    /// Reads the keys that belong to the applied index.
    pub(crate) fn read(&self) -> Result<u64, Damage> {
        self.range(&requests::read(self.inner.applied()))
    }

    /// Returns the digest of all rows, and of the keys and leases in memory.
    pub(crate) fn digest(&self) -> Result<u64, Damage> {
        let all = Bytes::from_static(b"\0");
        let mut digest =
            self.range(&RangeRequest { key: all.clone(), range_end: all, ..Default::default() })?;
        for lease in 1..=requests::LEASES.cast_signed() {
            let first = self.inner.leases().next_key(lease, b"");
            digest = digest_bytes(digest, &first.unwrap_or_default());
        }
        for bucket in Bucket::ALL {
            let add = |key: &[u8], value: &[u8]| {
                digest = digest_bytes(digest_bytes(digest, key), value);
                ControlFlow::Continue(())
            };
            self.storage.range(bucket, Bound::Unbounded, Bound::Unbounded, add).map_err(damage)?;
        }
        Ok(digest)
    }

    /// Returns whether all applied entries are committed. Membership changes and compactions commit by themselves.
    pub(crate) fn is_durable(&self) -> bool {
        self.storage.durable_index() == self.inner.applied()
    }

    pub(crate) fn commit(&self) -> Result<(), Damage> {
        self.storage.commit().map(drop).map_err(damage)
    }

    /// Commits, and returns all rows as they are sent to a peer.
    pub(crate) fn rows(&self) -> Result<Bytes, Damage> {
        let mut rows = Vec::new();
        self.storage.snapshot().and_then(|snapshot| snapshot.write_to(&mut rows)).map_err(damage)?;
        Ok(rows.into())
    }

    /// Replaces the database by the rows of a snapshot.
    pub(crate) fn install(&mut self, rows: &[u8], history: &History) -> Result<(), Damage> {
        let received = self.path.with_file_name("received");
        receive(&received, rows);
        self.storage.replace_with(&received).map_err(damage)?;
        self.inner.reload(history.position.index, &mut Client(None)).map_err(damage)?;
        self.assert_has(history);
        Ok(())
    }

    pub(crate) fn scrub(&self) -> Result<(), Damage> {
        let mut position = ScrubPosition::default();
        while !self.storage.scrub(&mut position, u64::MAX).map_err(damage)?.is_done {}
        Ok(())
    }

    /// Ends the process. The file stays as it is now, although redb writes to it when it is dropped.
    pub(crate) fn kill(self) {
        let (path, content) = (self.path.clone(), fs::read(&self.path));
        drop(self);
        if let Ok(content) = content {
            fs::write(path, content).expect("a writable directory");
        }
    }

    fn range(&self, request: &RangeRequest) -> Result<u64, Damage> {
        let (response, _) = self.inner.store().range(request).map_err(damage)?;
        Ok(digest_bytes(0, &response.encode_to_vec()))
    }

    fn assert_has(&self, history: &History) {
        let position = (self.inner.applied(), self.inner.applied_term());
        assert_eq!(position, (history.position.index, history.position.term), "the position of the database");
        assert!(self.cluster.get().members().eq(history.cluster.members()), "the members of the database");
    }
}

/// Writes a database with the rows of a peer.
pub(crate) fn receive(path: &Path, mut rows: &[u8]) {
    etcd_storage::receive(path, Compression::Zstd, &mut rows).expect("a whole database");
}

/// Raft has got the change already, and this is its result.
struct Applied<'a>(&'a ConfState);

impl Reconfigure for Applied<'_> {
    fn apply_conf_change(&mut self, _change: ConfChange) -> Result<ConfState, String> {
        Ok(self.0.clone())
    }
}

/// Takes the outcome of an entry, as if each member had a client that waits for it.
struct Client(Option<Outcome>);

impl Observer for Client {
    fn applied(&mut self, _id: u64, outcome: Outcome) {
        self.0 = Some(outcome);
    }

    fn membership_changed(&mut self, _change: MembershipChange) {}
}

fn encode(outcome: Outcome) -> Result<Vec<u8>, RangeError> {
    let budget = &mut Budget::unlimited();
    Ok(match outcome {
        Ok(Response::Put(mut response)) => response.read(budget)?.encode_to_vec(),
        Ok(Response::DeleteRange(mut response)) => response.read(budget)?.encode_to_vec(),
        Ok(Response::Txn(mut response)) => response.read(budget)?.encode_to_vec(),
        Ok(Response::Compaction { progress, .. }) => vec![progress.wait(NEVER).into()],
        other => format!("{other:?}").into_bytes(),
    })
}

/// The files have no other faults than damage, so each error must prove it.
fn damage(error: impl Error + 'static) -> Damage {
    match Failure::of(&error) {
        Failure::Corrupt(corruption) => Damage::database(corruption.to_string()),
        _ => panic!("the database has failed without a proof of damage: {error:?}"),
    }
}
