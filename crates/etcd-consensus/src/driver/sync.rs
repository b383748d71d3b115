//! The primitives of [`event_loop`](super::event_loop). `tests/loom.rs` replaces them by those of loom.

pub(super) use std::sync::atomic::{AtomicBool, fence};
pub(super) use std::sync::{Mutex, MutexGuard};
pub(super) use std::thread::{Thread, current, park_timeout};
