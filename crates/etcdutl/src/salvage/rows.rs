//! Copies the readable rows of a database, and records where rows are missing.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Result;
use etcd_mvcc::parse_row_key;
use etcd_storage::{Bucket, Builder, Compression, Corruption, Found, Salvage};

use super::loss::{ALL_MAY_BE_OLDER, Loss};
use crate::lost_row::LostRow;

/// The places at which a copy differs from the database before its damage.
#[derive(Debug, Default)]
pub(super) struct Holes {
    /// Damage outside of the buckets. All rows may then be older than the database says.
    general: Vec<Corruption>,
    rows: Vec<LostRow>,
    /// The keys with a lost change, each with its newest one.
    pub(super) keys: BTreeMap<Vec<u8>, LostChange>,
    /// The key of the last readable row before the newest change that is not identified. That may have been a change of
    /// any key.
    pub(super) unidentified_after: Option<Vec<u8>>,
}

/// A lost row of a key.
#[derive(Debug)]
pub(super) struct LostChange {
    /// The rows of the key up to this one are not its newest, or lack their value.
    pub(super) last_row: Vec<u8>,
    /// Whether the copy has the row, with an empty value.
    pub(super) is_identified: bool,
}

/// Writes a new database at `path`.
///
/// A row whose large value is lost is copied with an empty one. So the versions, leases and revisions of all keys stay
/// right for the entries of the log.
pub(super) fn copy(source: &Salvage, path: &Path) -> Result<Holes> {
    let mut holes = Holes { general: source.damage().to_vec(), ..Holes::default() };
    // The v2 keys are a tree, which cannot be loaded without some of its nodes.
    source.scan(Bucket::V2, |found| {
        holes.rows.extend(LostRow::of(Bucket::V2, &found));
        anyhow::Ok(())
    })?;
    let has_v2 = holes.rows.is_empty();
    let mut copy = Builder::create(path, Compression::default())?;
    for bucket in Bucket::ALL.into_iter().filter(|bucket| has_v2 || *bucket != Bucket::V2) {
        let mut last_row = Vec::new();
        source.scan(bucket, |found| {
            if let Found::Row { key, value } | Found::LostValue { key, head: value, .. } = &found {
                copy.push(bucket, key, value)?;
                (*key).clone_into(&mut last_row);
            }
            LostRow::of(bucket, &found).into_iter().for_each(|row| holes.add(row, &last_row));
            anyhow::Ok(())
        })?;
    }
    copy.finish(source.consistent_index().unwrap_or_default())?;
    Ok(holes)
}

impl Holes {
    /// Returns whether a bucket lacks a row or a value.
    pub(super) fn is_in(&self, bucket: Bucket) -> bool {
        self.rows.iter().any(|row| row.bucket == bucket)
    }

    /// Returns whether more than rows of keys is lost. Any entry may depend on leases, permissions or alarms.
    pub(super) fn is_beyond_keys(&self) -> bool {
        !self.general.is_empty() || self.rows.iter().any(|row| row.bucket != Bucket::KEY)
    }

    /// Describes the places. A lost value needs no line: its key gets one, if that was its newest value.
    pub(super) fn losses(&self) -> Vec<Loss> {
        let general = self.general.iter().map(|corruption| format!("{corruption}; {ALL_MAY_BE_OLDER}"));
        let rows = self.rows.iter().filter(|row| !row.is_identified).map(|row| match row.bucket {
            Bucket::LEASE => format!("{row}; the keys of a lost lease do not expire"),
            _ => row.to_string(),
        });
        let v2 = self.is_in(Bucket::V2).then(|| Loss::new("v2", "all keys of the v2 API".to_owned()));
        general.chain(rows).map(|text| Loss::new("row", text)).chain(v2).collect()
    }

    /// `last_row` is the key of the last copied row.
    fn add(&mut self, row: LostRow, last_row: &[u8]) {
        match row.bucket {
            // A restored cluster has other members.
            Bucket::MEMBERS | Bucket::MEMBERS_REMOVED => return,
            Bucket::KEY => {
                if !row.is_identified {
                    self.unidentified_after = Some(last_row.to_vec());
                }
                let change = LostChange { last_row: last_row.to_vec(), is_identified: row.is_identified };
                // An old or misplaced page has rows of earlier revisions, which say nothing about the missing ones.
                let before = parse_row_key(last_row).map_or(0, |(revision, _)| revision);
                let is_in_place = row.revision.is_none_or(|revision| revision >= before);
                self.keys.extend(row.key.clone().filter(|_| is_in_place).map(|key| (key, change)));
            }
            _ => {}
        }
        self.rows.push(row);
    }
}
