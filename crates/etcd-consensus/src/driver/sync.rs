//! The primitives of [`turns`](super::turns). `tests/loom.rs` replaces them by those of loom.

pub(super) use std::sync::atomic::{AtomicBool, fence};
pub(super) use std::sync::{Mutex, MutexGuard};
pub(super) use std::thread::{Thread, current, park_timeout};
