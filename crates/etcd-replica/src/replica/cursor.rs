//! Ranges that are read in parts.

use std::ops::ControlFlow;

use etcd_api::{Error, RangeCursor, RangePosition, RangeTail};
use etcd_mvcc::{Progress, RangeReader};

use crate::errors::range_error;

/// An open range.
pub(crate) struct Cursor(pub(crate) RangeReader);

impl RangeCursor for Cursor {
    fn revision(&self) -> i64 {
        self.0.revision()
    }

    fn read(
        &self,
        from: &RangePosition,
        visit: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<Result<RangeTail, RangePosition>, Error> {
        let from = Progress { after: from.after.clone(), shown: from.shown };
        match self.0.read(&from, visit).map_err(range_error)? {
            Ok(end) => Ok(Ok(RangeTail { more: end.more, count: end.count })),
            Err(Progress { after, shown }) => Ok(Err(RangePosition { after, shown })),
        }
    }

    fn measure(
        &self,
        from: &RangePosition,
        visit: &mut dyn FnMut(usize) -> ControlFlow<()>,
    ) -> Result<Option<RangeTail>, Error> {
        let from = Progress { after: from.after.clone(), shown: from.shown };
        let end = self.0.measure(&from, visit).map_err(range_error)?;
        Ok(end.map(|end| RangeTail { more: end.more, count: end.count }))
    }
}
