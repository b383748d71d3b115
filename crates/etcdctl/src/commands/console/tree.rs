//! Reads keys as a tree. Like in a path, `/` separates the parts of a key.
//!
//! A level is read without the contents of its folders: after a key in a folder, the next request starts
//! after that folder. But a server counts all keys in the requested range, even if it returns only one. So
//! the range ends shortly after the last name, and is extended if it contains no more keys. This way, large
//! folders cost nothing.

use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::{RangeRequest, RangeResponse};
use etcd_proto::keys::{OPEN_END, prefix_end, prefix_range};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;

use super::bytes64::Bytes64;

const SEPARATOR: u8 = b'/';

/// The maximum number of entries in a page.
const MAX_ENTRIES: usize = 100;

/// The number of keys in the first request. It grows while there are no folders to skip. It starts low
/// because a server may read the values of all returned keys.
const MIN_KEYS: usize = 8;

/// After this time, a page ends early.
const TIME_LIMIT: Duration = Duration::from_secs(1);

/// The maximum number of folders that are counted in parallel.
const MAX_PARALLEL: usize = 8;

/// A page of entries of one level.
#[derive(Debug, Serialize)]
pub(super) struct Page {
    entries: Vec<Entry>,
    /// The start of the next page, or `None` for the last page.
    next: Option<Bytes64>,
    /// The number of all keys below the prefix. Only set for the first page.
    keys: Option<i64>,
    /// The revision of all reads for this page.
    revision: i64,
}

#[derive(Debug, Serialize)]
struct Entry {
    /// A key, or the prefix of a folder, which ends with `/`.
    key: Bytes64,
    /// The number of keys in a folder, or `None` for a key.
    keys: Option<i64>,
}

/// Reads the entries below `prefix`, starting with the key `from`.
pub(super) async fn read(client: &Client, prefix: Bytes, from: Bytes) -> Result<Page, CallError> {
    let begun = Instant::now();
    let is_first = from.is_empty();
    let mut level = Level::new(prefix, from);
    while let Some(request) = level.request() {
        let is_late = begun.elapsed() > TIME_LIMIT && !level.found.is_empty();
        if is_late {
            break;
        }
        level.take(&client.call(&calls::RANGE, request).await?);
    }
    let (revision, all) = (level.revision, level.all);
    let (found, next) = level.page();
    let entries = stream::iter(found).map(|Found { key, is_folder }| async move {
        let keys = if is_folder { Some(count(client, key.clone(), revision).await?) } else { None };
        Ok::<_, CallError>(Entry { key: Bytes64(key), keys })
    });
    let entries = entries.buffered(MAX_PARALLEL).try_collect().await?;
    Ok(Page { entries, next: next.map(Bytes64), keys: is_first.then_some(all), revision })
}

/// Counts the keys that begin with `prefix`.
async fn count(client: &Client, prefix: Bytes, revision: i64) -> Result<i64, CallError> {
    let (key, range_end) = prefix_range(prefix);
    let request = RangeRequest {
        key,
        range_end,
        revision,
        serializable: true,
        count_only: true,
        ..RangeRequest::default()
    };
    Ok(client.call(&calls::RANGE, request).await?.count)
}

/// The progress of reading a level.
#[derive(Debug)]
struct Level {
    prefix: Bytes,
    /// The start of the next request, or `None` at the end of the level.
    next: Option<Bytes>,
    /// The last name that was found. The next name often has the same prefix.
    last: Bytes,
    /// The number of bytes at the end of `last` that may be different in the next name.
    width: usize,
    /// The number of keys to request next.
    limit: usize,
    /// The revision of the first response, or 0 before.
    revision: i64,
    /// The number of keys in the first range. For the first page, this is the whole level.
    all: i64,
    found: Vec<Found>,
}

#[derive(Debug)]
struct Found {
    key: Bytes,
    is_folder: bool,
}

impl Level {
    fn new(prefix: Bytes, from: Bytes) -> Self {
        let from = if from.is_empty() { prefix.clone() } else { from };
        Self {
            prefix,
            next: Some(from.clone()),
            last: from,
            width: 1,
            limit: MIN_KEYS,
            revision: 0,
            all: 0,
            found: Vec::new(),
        }
    }

    /// Returns the next request, or `None` if the level ends or the page is full.
    fn request(&self) -> Option<RangeRequest> {
        let next = self.next.clone().filter(|_| self.found.len() <= MAX_ENTRIES)?;
        Some(RangeRequest {
            key: if next.is_empty() { OPEN_END } else { next },
            range_end: self.end(),
            revision: self.revision,
            // At a fixed revision, all members have the same keys.
            serializable: self.revision != 0,
            keys_only: true,
            limit: self.limit.min(MAX_ENTRIES + 1 - self.found.len()) as i64,
            ..RangeRequest::default()
        })
    }

    /// Returns the end of the next range: after all names with the same prefix as the last one, or after the
    /// whole level.
    fn end(&self) -> Bytes {
        let same = self.last.len().saturating_sub(self.width).max(self.prefix.len());
        if same == 0 { OPEN_END } else { prefix_end(&self.last[..same]) }
    }

    fn take(&mut self, response: &RangeResponse) {
        if self.revision == 0 {
            self.revision = response.header.map_or(0, |header| header.revision);
            self.all = response.count;
        }
        for pair in &response.kvs {
            if !self.found.last().is_some_and(|last| last.holds(&pair.key)) {
                let found = self.entry(&pair.key);
                self.found.push(found);
            }
        }
        let end = self.end();
        let is_all = response.count <= response.kvs.len() as i64;
        match (response.kvs.last(), self.found.last()) {
            // The range contains no more keys.
            _ if is_all => {
                let is_level = self.last.len().saturating_sub(self.width) <= self.prefix.len();
                self.next = (!is_level).then_some(end);
                self.width *= 2;
            }
            (Some(_), Some(folder)) if folder.is_folder => {
                self.next = Some(prefix_end(&folder.key));
                self.last = folder.key.slice(..folder.key.len() - 1);
                self.width = (self.width / 2).max(1);
                self.limit = (self.limit / 2).max(1);
            }
            (Some(pair), _) => {
                self.next = Some([&pair.key[..], b"\0"].concat().into());
                self.last = pair.key.clone();
                self.limit = (self.limit * 2).min(MAX_ENTRIES);
            }
            (None, _) => self.next = None,
        }
    }

    fn entry(&self, key: &Bytes) -> Found {
        // A name can begin with a separator: `/registry/` is a folder of the first level.
        let begins = self.prefix.last().is_none_or(|last| *last == SEPARATOR);
        let from = self.prefix.len() + usize::from(begins);
        let name = key.get(from..).unwrap_or_default();
        match name.iter().position(|byte| *byte == SEPARATOR) {
            Some(at) => Found { key: key.slice(..=from + at), is_folder: true },
            None => Found { key: key.clone(), is_folder: false },
        }
    }

    /// Returns the entries of the page, and the start of the next page.
    fn page(mut self) -> (Vec<Found>, Option<Bytes>) {
        if self.found.len() <= MAX_ENTRIES {
            return (self.found, self.next);
        }
        let next = self.found.pop().map(|first| first.key);
        (self.found, next)
    }
}

impl Found {
    /// Returns whether this is a folder with `key` in it.
    fn holds(&self, key: &[u8]) -> bool {
        self.is_folder && key.starts_with(&self.key)
    }
}

#[cfg(test)]
mod tests;
