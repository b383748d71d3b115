//! The file of the floors.

use etcd_recovery::floors::Record;

/// The number of ticks after which the system has written unsynced data: 30 seconds, as in Linux.
pub(crate) const WRITEBACK: u64 = 300;

/// A synced record, and a newer one that differs only in its indexes.
#[derive(Clone, Default)]
pub(crate) struct FloorsFile {
    synced: Option<Record>,
    /// It has the time of the first write that is not on the disk yet.
    newer: Option<(Record, u64)>,
}

impl FloorsFile {
    pub(crate) fn load(&self) -> Option<Record> {
        self.newer.as_ref().map(|(record, _)| record).or(self.synced.as_ref()).cloned()
    }

    pub(crate) fn store(&mut self, record: Record, now: u64) {
        self.write_back(now);
        if self.synced.as_ref().is_some_and(|synced| record.is_same_milestone(synced)) {
            self.newer = Some((record, self.newer.as_ref().map_or(now, |(_, since)| *since)));
        } else {
            *self = Self { synced: Some(record), newer: None };
        }
    }

    pub(crate) fn lose_power(&mut self, now: u64) {
        self.write_back(now);
        self.newer = None;
    }

    fn write_back(&mut self, now: u64) {
        if let Some((record, _)) = self.newer.take_if(|(_, since)| now >= *since + WRITEBACK) {
            self.synced = Some(record);
        }
    }
}
