//! The limits that all clients share: the memory of requests and streams, and slots for large responses.

mod counted;
mod fair_semaphore;
mod large;
mod open_stream;

use etcd_http::FairLimit;

use crate::Options;

pub(crate) use counted::count_body;
pub(crate) use fair_semaphore::{FairSemaphore, Owner, Slot};
pub(crate) use large::{LimitedStreamReader, RequestReservation, Reserve, SMALL, next_data, size_of_waiting};
pub(crate) use open_stream::OpenStream;

/// The maximum number of concurrent snapshots for clients. While a snapshot is sent, the database cannot reuse free
/// space.
const SNAPSHOTS: usize = 4;

/// The maximum number of concurrent ranges that are sent in parts. Each of them delays compactions, and needs a
/// thread and a few megabytes.
const LONG_RANGES: usize = 64;

/// The maximum number of concurrent responses that are completely in memory, without small ones. Each has up to 64
/// MiB, and the same again while it is sent. So they need at most 1 GiB.
const LARGE_RESPONSES: usize = 8;

/// The limits of one member.
pub(crate) struct Limits {
    /// The bytes of large requests that are being received or handled.
    pub(crate) large_requests: FairLimit,
    /// The bytes of smaller requests that are incomplete.
    pub(crate) unfinished_requests: FairLimit,
    /// The memory of open streams.
    pub(crate) open_streams: FairLimit,
    pub(crate) snapshots: FairSemaphore,
    pub(crate) long_ranges: FairSemaphore,
    pub(crate) large_responses: FairSemaphore,
    /// The only slot for requests that run one after another.
    pub(crate) exclusive: FairSemaphore,
}

impl Limits {
    pub(crate) fn new(options: &Options) -> Self {
        Self {
            large_requests: large::limit(options.max_inflight_bytes),
            unfinished_requests: large::limit(options.max_unfinished_bytes),
            open_streams: open_stream::limit(options.max_stream_bytes),
            snapshots: FairSemaphore::new(SNAPSHOTS),
            long_ranges: FairSemaphore::new(LONG_RANGES),
            large_responses: FairSemaphore::new(LARGE_RESPONSES),
            exclusive: FairSemaphore::new(1),
        }
    }
}
