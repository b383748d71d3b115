//! Heap profiles: a sample of the allocated memory, with the stacks of its allocations.
//!
//! The allocator of the program must be [`Recorded`]. While nothing is recorded, it only reads a flag.

use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};
use std::ffi::c_void;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::profiles::format::{Line, Profile, Unit};

/// One allocation is recorded for this number of allocated bytes, as in Go.
const INTERVAL: usize = 512 << 10;

/// Maximum number of functions in a stack.
const MAX_DEPTH: usize = 64;

/// Number of counters in the filter.
const FILTER_SIZE: usize = 1 << 20;

/// Functions of the recorder and of the allocator, which are above the interesting ones.
const OWN_FUNCTIONS: [&str; 4] =
    ["profiles::heap", "backtrace::backtrace::", "__rust_alloc", "__rust_realloc"];

static IS_RECORDING: AtomicBool = AtomicBool::new(false);

/// The recorded allocations that are not freed, by address. A lock of the standard library, because others can allocate
/// memory while they wait.
static SAMPLES: Mutex<BTreeMap<usize, Sample>> = Mutex::new(BTreeMap::new());

/// The number of recorded allocations by a part of their address, so that freeing other memory takes no lock.
static FILTER: [AtomicU16; FILTER_SIZE] = [const { AtomicU16::new(0) }; FILTER_SIZE];

thread_local! {
    /// The bytes that this thread allocates until the next one is recorded.
    static LEFT: Cell<usize> = const { Cell::new(INTERVAL) };
    /// Whether this thread is recording, and its own allocations do not count.
    static IS_BUSY: Cell<bool> = const { Cell::new(false) };
}

/// A recorded allocation.
#[derive(Clone)]
struct Sample {
    size: usize,
    /// Return addresses, the innermost first.
    stack: Vec<usize>,
}

/// An allocator whose memory can be seen in heap profiles.
#[derive(Debug)]
pub struct Recorded<A>(A);

impl<A> Recorded<A> {
    /// Uses the memory of `allocator`.
    pub const fn new(allocator: A) -> Self {
        Self(allocator)
    }
}

#[expect(unsafe_code, reason = "only an allocator sees all allocations")]
// SAFETY: all memory is that of the inner allocator, with unchanged arguments.
unsafe impl<A: GlobalAlloc> GlobalAlloc for Recorded<A> {
    // Inlining would copy this function to thousands of call sites.
    #[inline(never)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the rules of this function, which are the same.
        let memory = unsafe { self.0.alloc(layout) };
        allocated(memory, layout.size());
        memory
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as above.
        let memory = unsafe { self.0.alloc_zeroed(layout) };
        allocated(memory, layout.size());
        memory
    }

    #[inline(never)]
    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        // Record this first. After `dealloc`, another thread may get the same address.
        freed(memory);
        // SAFETY: as above.
        unsafe { self.0.dealloc(memory, layout) };
    }

    unsafe fn realloc(&self, memory: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        freed(memory);
        // SAFETY: as above.
        let memory = unsafe { self.0.realloc(memory, layout, size) };
        allocated(memory, size);
        memory
    }
}

/// Starts to record allocations. Earlier ones are not in the profiles.
pub fn start() {
    IS_RECORDING.store(true, Ordering::Relaxed);
}

/// Returns whether allocations are recorded.
pub(super) fn is_recording() -> bool {
    IS_RECORDING.load(Ordering::Relaxed)
}

#[inline]
fn allocated(memory: *mut u8, size: usize) {
    if is_recording() && !memory.is_null() {
        sample(memory, size);
    }
}

#[inline]
fn freed(memory: *mut u8) {
    if is_recording() {
        forget(memory);
    }
}

#[cold]
fn sample(memory: *mut u8, size: usize) {
    let left = LEFT.get();
    if size < left {
        LEFT.set(left - size);
        return;
    }
    LEFT.set(INTERVAL);
    record(|| {
        let sample = Sample { size, stack: stack() };
        filter(memory).fetch_add(1, Ordering::Relaxed);
        samples().insert(memory.addr(), sample);
    });
}

#[cold]
fn forget(memory: *mut u8) {
    if filter(memory).load(Ordering::Relaxed) == 0 {
        return;
    }
    record(|| {
        if samples().remove(&memory.addr()).is_some() {
            filter(memory).fetch_sub(1, Ordering::Relaxed);
        }
    });
}

/// Runs `work`, whose own allocations are not recorded.
fn record<T>(work: impl FnOnce() -> T) -> Option<T> {
    if IS_BUSY.replace(true) {
        return None;
    }
    let done = work();
    IS_BUSY.set(false);
    Some(done)
}

fn samples() -> MutexGuard<'static, BTreeMap<usize, Sample>> {
    SAMPLES.lock().unwrap_or_else(PoisonError::into_inner)
}

fn filter(memory: *mut u8) -> &'static AtomicU16 {
    // Allocations are aligned to 16 bytes. Mix low and high address bits to spread them over the counters.
    let address = memory.addr() >> 4;
    &FILTER[(address ^ (address >> 20)) % FILTER_SIZE]
}

#[expect(
    unsafe_code,
    reason = "the safe function waits while another thread looks up names, which takes seconds"
)]
fn stack() -> Vec<usize> {
    let mut stack = Vec::with_capacity(MAX_DEPTH);
    // SAFETY: the lock of the safe function is for systems whose library for stacks is not thread-safe. That of Linux is.
    unsafe {
        backtrace::trace_unsynchronized(|frame| {
            stack.push(frame.ip().addr());
            stack.len() < MAX_DEPTH
        });
    }
    stack
}

/// Returns a profile of the allocated memory.
///
/// # Errors
/// If it cannot be compressed.
pub(super) fn profile() -> io::Result<Vec<u8>> {
    let found: Vec<Sample> = record(|| samples().values().cloned().collect()).unwrap_or_default();
    let mut stacks: HashMap<Vec<usize>, (f64, usize)> = HashMap::new();
    for Sample { size, stack } in found {
        // A sample represents all bytes that were allocated since the previous sample.
        let bytes = size.max(INTERVAL);
        let total = stacks.entry(stack).or_default();
        total.0 += bytes as f64 / size.max(1) as f64;
        total.1 += bytes;
    }
    let values = [Unit("inuse_objects", "count"), Unit("inuse_space", "bytes")];
    let mut profile = Profile::new(&values, Unit("space", "bytes"), INTERVAL as i64);
    for (stack, (objects, bytes)) in stacks {
        let lines: Vec<Line> = stack.into_iter().flat_map(lines).collect();
        profile.add(&lines, &OWN_FUNCTIONS, vec![objects.round() as i64, bytes as i64], None);
    }
    profile.compress()
}

/// Returns the functions at a return address, several if some are inlined.
fn lines(address: usize) -> Vec<Line> {
    let mut lines = Vec::new();
    // The call is before the return address.
    let call = std::ptr::without_provenance_mut::<c_void>(address.saturating_sub(1));
    backtrace::resolve(call, |symbol| {
        let function = symbol.name().map_or_else(|| format!("{address:#x}"), |name| format!("{name:#}"));
        let file = symbol.filename().map(|file| file.display().to_string()).unwrap_or_default();
        lines.push(Line { function, file, number: symbol.lineno().map_or(0, i64::from) });
    });
    lines
}

#[cfg(test)]
mod tests {
    use std::alloc::System;

    use super::*;

    #[test]
    fn the_start_of_a_thread_is_not_a_function_of_the_recorder() {
        // Optimized stacks are short. If this function counted, all functions above it would be left out.
        let start = "std::sys::backtrace::__rust_begin_short_backtrace";
        assert!(!OWN_FUNCTIONS.iter().any(|text| start.contains(text)));
    }

    #[test]
    #[expect(unsafe_code, reason = "calls an allocator directly")]
    fn memory_is_in_the_profile_until_it_is_freed() -> Result<(), std::alloc::LayoutError> {
        let has = |memory: *mut u8| samples().get(&memory.addr()).map(|sample| sample.size);
        let allocator = Recorded::new(System);
        let layout = Layout::from_size_align(2 * INTERVAL, 8)?;
        start();
        // SAFETY: the layout is not empty, and each memory is freed once, with its layout.
        unsafe {
            let memory = allocator.alloc(layout);
            assert_eq!(has(memory), Some(2 * INTERVAL));
            let moved = allocator.realloc(memory, layout, 4 * INTERVAL);
            assert_eq!(has(moved), Some(4 * INTERVAL));
            allocator.dealloc(moved, Layout::from_size_align(4 * INTERVAL, 8)?);
            assert_eq!(has(moved), None);
        }
        Ok(())
    }
}
