//! Reads: first from the active buffer, then from the frozen one, then from the last commit.

use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use bytes::Bytes;

use crate::buffer::{self, Merge};
use crate::stored::Stored;
use crate::view::{Bounds, View};
use crate::{Bucket, ReadError, Row, Storage};

impl Storage {
    /// Returns the value of `key`. Never waits for a commit.
    ///
    /// # Errors
    /// If the database could not be read.
    pub fn get(&self, bucket: Bucket, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.check_not_corrupt()?;
        let view = {
            let state = self.shared().state.read();
            if let Some(value) = state.active.overlay(bucket).get(key) {
                return Ok(value.clone());
            }
            if let Some(value) = state.frozen.as_ref().and_then(|frozen| frozen.overlay(bucket).get(key)) {
                return Ok(value.clone());
            }
            state.view.clone().ok_or(ReadError::Closed)?
        };
        view.get(bucket, key)
    }

    /// Calls `visit` with the rows of many keys in their order, all from the same moment, until it breaks.
    /// Small values are not copied, and large ones are only read if `visit` asks for them.
    ///
    /// # Errors
    /// If the database could not be read, or the error of `visit`.
    pub fn visit_many<E: From<ReadError>>(
        &self,
        bucket: Bucket,
        keys: &[impl AsRef<[u8]>],
        mut visit: impl FnMut(Option<&Row<'_>>) -> Result<ControlFlow<()>, E>,
    ) -> Result<ControlFlow<()>, E> {
        let (buffered, view) = self.look_up(bucket, keys)?;
        for (found, key) in buffered.into_iter().zip(keys.iter().map(AsRef::as_ref)) {
            let flow = match found {
                Some(Some(value)) => {
                    visit(Some(&Row { view: &view, bucket, key, stored: Stored::inline(&value) }))?
                }
                Some(None) => visit(None)?,
                None => view.visit(bucket, key, &mut visit)?,
            };
            if flow.is_break() {
                return Ok(flow);
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Returns the buffered change of each key, and the view for the other keys.
    #[expect(clippy::type_complexity, reason = "outer None: not in a buffer; inner None: deleted")]
    fn look_up(
        &self,
        bucket: Bucket,
        keys: &[impl AsRef<[u8]>],
    ) -> Result<(Vec<Option<Option<Bytes>>>, Arc<View>), ReadError> {
        self.check_not_corrupt()?;
        let state = self.shared().state.read();
        let active = state.active.overlay(bucket);
        let frozen = state.frozen.as_ref().map(|frozen| frozen.overlay(bucket));
        let find = |key: &[u8]| active.get(key).or_else(|| frozen.and_then(|frozen| frozen.get(key)));
        let buffered = keys.iter().map(|key| find(key.as_ref()).cloned()).collect();
        Ok((buffered, state.view.clone().ok_or(ReadError::Closed)?))
    }

    /// Calls `visit` with the rows in a range of keys in ascending order, all from the same moment, until it
    /// breaks.
    ///
    /// No lock is held during `visit`.
    ///
    /// # Errors
    /// If the database could not be read.
    pub fn range(
        &self,
        bucket: Bucket,
        start: Bound<&[u8]>,
        end: Bound<&[u8]>,
        visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<()>,
    ) -> Result<(), ReadError> {
        self.scan(bucket, start, end, with_values(visit))
    }

    /// Like [`Self::range`], but large values are only read if `visit` asks for them.
    ///
    /// # Errors
    /// If the database could not be read, or the error of `visit`.
    pub fn scan<E: From<ReadError>>(
        &self,
        bucket: Bucket,
        start: Bound<&[u8]>,
        end: Bound<&[u8]>,
        visit: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>, E>,
    ) -> Result<(), E> {
        if !buffer::is_valid(start, end) {
            return Ok(());
        }
        let (changes, view) = {
            let state = self.shared().state.read();
            let active = state.active.overlay(bucket).range(start, end);
            let frozen = state.frozen.as_ref().map(|frozen| frozen.overlay(bucket).range(start, end));
            let changes: Vec<_> = Merge::new(active, frozen.into_iter().flatten())
                .map(|(key, value)| (key.clone(), value.clone()))
                .collect();
            (changes, state.view.clone().ok_or(ReadError::Closed)?)
        };
        scan_merged(&view, bucket, (start, end), &changes, visit).map(drop)
    }
}

/// Turns a visitor of keys and values into one of rows.
pub(crate) fn with_values(
    mut visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<()>,
) -> impl FnMut(&Row<'_>) -> Result<ControlFlow<()>, ReadError> {
    let mut buffer = Vec::new();
    move |row| Ok(visit(row.key(), row.value(&mut buffer)?))
}

/// Visits the rows of `view`, with `changes` applied to them.
fn scan_merged<E: From<ReadError>>(
    view: &View,
    bucket: Bucket,
    bounds: Bounds<'_>,
    changes: &[(Bytes, Option<Bytes>)],
    mut visit: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>, E>,
) -> Result<ControlFlow<()>, E> {
    let mut changes = changes.iter().peekable();
    // Visits the changes up to a committed row and then that row, or the changes after the last row.
    let mut visit_up_to = |committed: Option<&Row<'_>>| {
        let mut kept = committed;
        while let Some((key, value)) =
            changes.next_if(|(key, _)| committed.is_none_or(|row| *key <= *row.key()))
        {
            kept = kept.filter(|row| row.key() != key);
            if let Some(value) = value
                && visit(&Row { view, bucket, key, stored: Stored::inline(value) })?.is_break()
            {
                return Ok(ControlFlow::Break(()));
            }
        }
        kept.map_or(Ok(ControlFlow::Continue(())), &mut visit)
    };
    match view.scan(bucket, bounds, |row| visit_up_to(Some(row)))? {
        ControlFlow::Continue(()) => visit_up_to(None),
        ControlFlow::Break(()) => Ok(ControlFlow::Break(())),
    }
}
