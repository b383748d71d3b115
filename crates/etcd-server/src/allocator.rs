//! The allocator of the `etcd` binary.

use std::time::Duration;

// With this feature, `etcd-telemetry` sets the allocator.
#[cfg(not(feature = "heap-profiles"))]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The maximum time for which unused memory is kept. Getting it back from the system costs a page fault for every 4 KiB.
const KEPT_FOR: Duration = Duration::from_secs(5);

/// Returns unused memory to the system, until the process ends. By itself, mimalloc only does this while other memory
/// is allocated or freed. So an idle member would keep the memory of its last load.
#[expect(unsafe_code, reason = "mimalloc has no safe interface for this")]
pub(crate) fn return_unused_memory() {
    // mimalloc ignores the calls of a thread that has never allocated memory.
    drop(std::hint::black_box(Box::new(0)));
    loop {
        std::thread::sleep(KEPT_FOR);
        // SAFETY: any thread may call this function at any time.
        unsafe { libmimalloc_sys::mi_collect(true) };
    }
}
