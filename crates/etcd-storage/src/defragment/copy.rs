//! The new database of a defragmentation.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::ops::{Bound, ControlFlow};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_failpoints::{Failpoint, try_reach};
use redb::{Database, WriteTransaction};

use super::{Round, require_space};
use crate::checked_file::CheckedFile;
use crate::database::{self, FORMAT};
use crate::disk::Disk;
use crate::encoder::Encoder;
use crate::error::Cause;
use crate::garbage::Urgency;
use crate::manifest::{Manifest, Usage};
use crate::shared::Shared;
use crate::values::{Directory, Segments};
use crate::view::View;
use crate::{Bucket, DefragmentError, Options, Row, files};

/// The size of the rows and moved values of one step, in bytes.
const STEP_BYTES: usize = 4 << 20;

/// The maximum pause after a step in the background. It is as long as the step was.
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// The new database during the copy. Its file is synced once after each step, and not by redb.
pub(super) struct Copy<'a> {
    shared: &'a Shared,
    database: Database,
    file: Arc<CheckedFile>,
    path: PathBuf,
    rows: RowCopier,
    urgency: Urgency,
}

/// Copies rows into transactions of the new database.
struct RowCopier {
    encoder: Encoder,
    /// The segments whose values are moved.
    victims: BTreeSet<u32>,
    value: Vec<u8>,
    /// The number of copied rows.
    count: usize,
}

impl<'a> Copy<'a> {
    pub(super) fn create(
        shared: &'a Shared,
        path: &Path,
        directory: &Arc<Directory>,
        victims: BTreeSet<u32>,
        urgency: Urgency,
    ) -> Result<Self, DefragmentError> {
        let mut open = OpenOptions::new();
        open.read(true).write(true).create_new(true).mode(0o600);
        let opened = files::remove(path).and_then(|()| try_reach(Failpoint::DefragOpenFileError));
        let opened = opened.and_then(|()| open.open(path));
        let file = opened.map_err(|source| DefragmentError::File { path: path.to_owned(), source })?;
        let file = CheckedFile::new(file, path)?;
        let database = database::with_file(&file, &Options { no_sync: true, ..shared.options.clone() })?;
        let manifest = Manifest::new(directory.database_id);
        let encoder = Encoder::new(manifest, Segments::new(), Arc::clone(directory), &shared.options);
        let rows = RowCopier { encoder, victims, value: Vec::new(), count: 0 };
        Ok(Self { shared, database, file, path: path.to_owned(), rows, urgency })
    }

    /// Copies one round in steps, and returns its number of rows.
    pub(super) fn copy_round(&mut self, round: &Round) -> Result<usize, DefragmentError> {
        self.rows.count = 0;
        for changed in round.changed()?.chunks(super::LAST_ROUND_ROWS) {
            self.step(|rows, transaction| rows.change(transaction, &round.view, changed))?;
        }
        for bucket in Bucket::ALL {
            let mut from = round.rest(bucket).map(<[u8]>::to_vec);
            while round.has_rows(bucket, &from)? {
                let start = from.as_ref().map(Vec::as_slice);
                let append = |rows: &mut RowCopier, transaction: &WriteTransaction| {
                    rows.append(transaction, &round.view, bucket, start, STEP_BYTES)
                };
                from = Bound::Excluded(self.step(append)?);
            }
        }
        Ok(self.rows.count)
    }

    /// Opens the file again with the options of the storage, so that redb syncs its commits.
    pub(super) fn reopen(self) -> Result<Self, DefragmentError> {
        let Self { shared, database, file, path, rows, urgency } = self;
        drop(database);
        let database = database::with_file(&file, &shared.options)?;
        Ok(Self { shared, database, file, path, rows, urgency })
    }

    /// Copies the last round in one durable transaction, with the manifest.
    pub(super) fn finish(mut self, round: &Round) -> Result<Disk, DefragmentError> {
        let changed = round.changed()?;
        let mut write = || -> Result<(), Cause> {
            let transaction = database::begin(&self.database)?;
            database::create_tables(&transaction)?;
            self.rows.change(&transaction, &round.view, &changed)?;
            for bucket in Bucket::ALL {
                self.rows.append(&transaction, &round.view, bucket, round.rest(bucket), usize::MAX)?;
            }
            self.rows.adopt_segments(&round.view);
            self.rows.encoder.finish(&transaction, round.view.manifest.consistent_index)?;
            Ok(transaction.commit()?)
        };
        write().map_err(|source| DefragmentError::store(&self.path, source))?;
        let Self { database, file, rows: RowCopier { mut encoder, .. }, .. } = self;
        // Moved values have survived a compaction, and will probably live longer than new ones.
        encoder.appender.seal();
        Ok(Disk { database, file, encoder, format: FORMAT, keeper: Arc::default() })
    }

    /// Executes one step, and makes it durable. Fails if the disk is almost full or the storage has stopped.
    fn step<T>(
        &mut self,
        copy: impl FnOnce(&mut RowCopier, &WriteTransaction) -> Result<T, Cause>,
    ) -> Result<T, DefragmentError> {
        require_space(&self.path, 0)?;
        self.shared.state.read().check()?;
        let started = Instant::now();
        let write = || -> Result<T, Cause> {
            let transaction = self.database.begin_write()?;
            let done = copy(&mut self.rows, &transaction)?;
            transaction.commit()?;
            if !self.shared.options.no_sync {
                self.file.file.sync_data()?;
            }
            Ok(done)
        };
        let done = write().map_err(|source| DefragmentError::store(&self.path, source))?;
        if self.urgency == Urgency::Background {
            self.shared.pause_defragmentation(started.elapsed().min(MAX_PAUSE));
        }
        Ok(done)
    }
}

impl RowCopier {
    /// Copies the current state of rows that the copy may already have. They are sorted by bucket.
    fn change(
        &mut self,
        transaction: &WriteTransaction,
        view: &View,
        changed: &[&(Bucket, Bytes)],
    ) -> Result<(), Cause> {
        for keys in changed.chunk_by(|one, next| one.0 == next.0) {
            let mut table = transaction.open_table(database::table(keys[0].0))?;
            for (bucket, key) in keys {
                view.visit(*bucket, key, |row| {
                    let old = match row {
                        Some(row) => table.insert(key.as_ref(), self.encode(row)?)?,
                        None => table.remove(key.as_ref())?,
                    };
                    old.inspect(|old| self.encoder.forget(key, old.value()));
                    Ok::<_, Cause>(())
                })?;
            }
        }
        self.count += changed.len();
        Ok(())
    }

    /// Appends rows from `start` on, up to about `limit` bytes. Returns the last key.
    fn append(
        &mut self,
        transaction: &WriteTransaction,
        view: &View,
        bucket: Bucket,
        start: Bound<&[u8]>,
        limit: usize,
    ) -> Result<Vec<u8>, Cause> {
        let mut table = transaction.open_table(database::table(bucket))?;
        let mut end = table.upper_bound_mut(Bound::<&[u8]>::Unbounded)?;
        let (mut bytes, mut last) = (0, Vec::new());
        let _ = view.scan(bucket, (start, Bound::Unbounded), |row| {
            end.insert_before(row.key(), self.encode(row)?)?;
            self.count += 1;
            bytes += row.key().len() + if self.must_move(row) { row.value_len() } else { row.head().len() };
            row.key().clone_into(&mut last);
            Ok::<_, Cause>(if bytes < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })?;
        end.close()?;
        Ok(last)
    }

    fn encode(&mut self, row: &Row<'_>) -> Result<&[u8], Cause> {
        if self.must_move(row) {
            Ok(self.encoder.encode(row.bucket, row.key(), row.value(&mut self.value)?)?)
        } else {
            Ok(self.encoder.keep(row.key(), &row.stored))
        }
    }

    fn must_move(&self, row: &Row<'_>) -> bool {
        row.stored.pointer.is_some_and(|pointer| self.victims.contains(&pointer.location.segment))
    }

    /// Takes the old segments that copied rows point to. Their live bytes were counted again by the copy.
    fn adopt_segments(&mut self, old: &View) {
        let manifest = &mut self.encoder.manifest;
        manifest.freed_bytes = 0;
        for (id, usage) in &mut manifest.segments {
            if let Some((old_usage, segment)) = old.manifest.segments.get(id).zip(old.segments.get(id)) {
                *usage = Usage { live: usage.live, ..*old_usage };
                self.encoder.segments.insert(*id, Arc::clone(segment));
            }
        }
    }
}

impl Round {
    /// Returns the start of the rows of a bucket that have to be appended.
    fn rest(&self, bucket: Bucket) -> Bound<&[u8]> {
        self.changes.as_ref().map_or(Bound::Unbounded, |changes| changes.rest(bucket))
    }

    fn has_rows(&self, bucket: Bucket, from: &Bound<Vec<u8>>) -> Result<bool, DefragmentError> {
        let is_after = |last: Bytes| !matches!(from, Bound::Excluded(from) if last <= *from);
        Ok(self.view.last(bucket)?.is_some_and(is_after))
    }

    fn changed(&self) -> Result<Vec<&(Bucket, Bytes)>, DefragmentError> {
        let Some(changes) = &self.changes else { return Ok(Vec::new()) };
        Ok(changes.changed().ok_or(DefragmentError::TooManyChanges)?.collect())
    }
}
