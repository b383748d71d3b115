//! Applies the end of the log, as far as its results do not depend on lost rows.

use anyhow::Result;
use etcd_apply::{Envelope, Machine, MembershipChange, Observer, Outcome, Reconfigure, Request};
use etcd_cli::go;
use etcd_proto::etcdserverpb::compare::CompareTarget;
use etcd_proto::etcdserverpb::request_op::Request as Operation;
use etcd_proto::etcdserverpb::{DeleteRangeRequest, PutRequest, TxnRequest};
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, EntryType};

use super::log::Tail;
use super::loss::{ALL_MAY_BE_OLDER, Loss};
use super::rows::Holes;

/// Applies entries up to the first one whose result could be wrong, and lists the others. Returns the number of applied
/// entries.
pub(super) fn replay(
    machine: &mut Machine,
    tail: Tail,
    holes: &Holes,
    losses: &mut Vec<Loss>,
) -> Result<usize> {
    // After a received database, the log can still have entries that were never committed.
    let is_continued = tail.applied_term.is_none_or(|term| term == machine.applied_term());
    let may_apply = is_continued && !holes.is_beyond_keys();
    let is_safe = |entry: &&Entry| {
        may_apply
            && entry.index <= tail.valid_to
            && !request(entry).is_some_and(|found| depends_on(&found, holes))
    };
    let (safe, others) = tail.entries.split_at(tail.entries.iter().take_while(is_safe).count());
    for entry in safe {
        // A restored cluster has other members.
        let empty = Entry { index: entry.index, term: entry.term, ..Entry::default() };
        let is_normal = entry.r#type() == EntryType::EntryNormal;
        machine.apply(if is_normal { entry } else { &empty }, &mut Offline, &mut Offline)?;
    }
    losses.extend(others.iter().filter_map(describe));
    if let Some(problem) = &tail.problem {
        let last = tail.entries.last().map_or_else(|| machine.applied(), |entry| entry.index);
        let text =
            format!("all changes after entry {last}, if there were any; {ALL_MAY_BE_OLDER} ({problem})");
        losses.push(Loss::new("log", text));
    }
    Ok(safe.len())
}

fn request(entry: &Entry) -> Option<Request> {
    let data = Some(entry.data.clone()).filter(|_| entry.r#type() == EntryType::EntryNormal)?;
    Envelope::decode(data).ok().map(|envelope| envelope.request)
}

/// Returns whether the keys that a request writes, or their values, could differ because of the holes.
fn depends_on(request: &Request, holes: &Holes) -> bool {
    let parts = Parts::of(request);
    // After a change that is not identified, any key may differ, and so may all later revisions.
    if holes.unidentified_after.is_some() {
        return !parts.transactions.is_empty()
            || parts.puts.iter().any(|put| put.ignore_value || put.ignore_lease);
    }
    let reads_value = |put: &&PutRequest| put.ignore_value && holes.keys.contains_key(put.key.as_ref());
    let compares = parts.transactions.iter().flat_map(|transaction| &transaction.compare);
    let mut values = compares.filter(|compare| compare.target() == CompareTarget::Value);
    parts.puts.iter().any(reads_value)
        || values.any(|compare| holes.keys.keys().any(|key| covers(&compare.key, &compare.range_end, key)))
}

/// Returns whether a key is in a range of the API. The end `\0` means all later keys.
fn covers(start: &[u8], end: &[u8], key: &[u8]) -> bool {
    match end {
        [] => key == start,
        [0] => key >= start,
        _ => (start..end).contains(&key),
    }
}

/// Describes an entry that is not applied. Returns `None` if it changes nothing that a backup needs.
fn describe(entry: &Entry) -> Option<Loss> {
    let request = request(entry)?;
    if matches!(request, Request::ClusterMemberAttrSet(_) | Request::ClusterVersionSet(_)) {
        return None;
    }
    let Parts { puts, deletes, .. } = Parts::of(&request);
    let ranges = puts.iter().map(|put| (&put.key[..], &[][..]));
    let ranges: Vec<_> =
        ranges.chain(deletes.iter().map(|delete| (&delete.key[..], &delete.range_end[..]))).collect();
    let name = |(start, end): &(&[u8], &[u8])| match end {
        [] => go::quote(start),
        _ => format!("{} to {}", go::quote(start), go::quote(end)),
    };
    let mut text = format!("entry {} ({}), which cannot be applied safely", entry.index, request.kind());
    if !ranges.is_empty() {
        text += &format!("; these keys may be older: {}", Vec::from_iter(ranges.iter().map(name)).join(", "));
    }
    Some(Loss::new("entry", text).of_keys(ranges.iter().map(|(start, _)| *start)))
}

/// The operations of a request, in all branches of its transactions.
#[derive(Default)]
struct Parts<'a> {
    puts: Vec<&'a PutRequest>,
    deletes: Vec<&'a DeleteRangeRequest>,
    transactions: Vec<&'a TxnRequest>,
}

impl<'a> Parts<'a> {
    fn of(request: &'a Request) -> Self {
        let mut parts = Self::default();
        match request {
            Request::Put(put) => parts.puts.push(put),
            Request::DeleteRange(delete) => parts.deletes.push(delete),
            Request::Txn(transaction) => parts.add(transaction),
            _ => {}
        }
        parts
    }

    fn add(&mut self, transaction: &'a TxnRequest) {
        self.transactions.push(transaction);
        for operation in transaction.success.iter().chain(&transaction.failure) {
            match &operation.request {
                Some(Operation::RequestPut(put)) => self.puts.push(put),
                Some(Operation::RequestDeleteRange(delete)) => self.deletes.push(delete),
                Some(Operation::RequestTxn(nested)) => self.add(nested),
                Some(Operation::RequestRange(_)) | None => {}
            }
        }
    }
}

/// Stands for Raft and for the waiting clients. There are none.
struct Offline;

impl Reconfigure for Offline {
    fn apply_conf_change(&mut self, _change: ConfChange) -> Result<ConfState, String> {
        Err("a backup has no members".to_owned())
    }
}

impl Observer for Offline {
    fn applied(&mut self, _id: u64, _outcome: Outcome) {}

    fn membership_changed(&mut self, _change: MembershipChange) {}
}
