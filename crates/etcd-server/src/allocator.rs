//! The allocator of the `etcd` binary.
#![expect(unsafe_code, reason = "allocators have no safe interface")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::ops::RangeInclusive;
use std::time::Duration;

use etcd_server::heap::Recorded;
use mimalloc::MiMalloc;

#[global_allocator]
static ALLOCATOR: Recorded<BySize> = Recorded::new(BySize);

/// The sizes of batches and of database pages. mimalloc keeps up to 4 MB for each class of these sizes in each thread, which
/// was a third of all memory under load. The C library joins free blocks instead. For other sizes, mimalloc is faster.
const MEDIUM: RangeInclusive<usize> = 4097..=256 << 10;

/// The maximum time for which unused memory is kept. Getting it back from the system costs a page fault for every 4 KiB.
const KEPT_FOR: Duration = Duration::from_secs(5);

/// Takes medium blocks from glibc, and all others from mimalloc.
struct BySize;

fn is_from_glibc(size: usize) -> bool {
    cfg!(target_env = "gnu") && MEDIUM.contains(&size)
}

// SAFETY: the size of a block determines its allocator, and callers pass the current size with each call.
unsafe impl GlobalAlloc for BySize {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the rules of this function, which are the same. All blocks of mimalloc are aligned to a
        // word, so most need not use its slower function for alignments.
        unsafe {
            if is_from_glibc(layout.size()) {
                System.alloc(layout)
            } else if layout.align() <= align_of::<usize>() {
                libmimalloc_sys::mi_malloc(layout.size()).cast()
            } else {
                MiMalloc.alloc(layout)
            }
        }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the rules are the same.
        unsafe {
            if is_from_glibc(layout.size()) {
                System.alloc_zeroed(layout)
            } else {
                MiMalloc.alloc_zeroed(layout)
            }
        }
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        // SAFETY: the rules are the same.
        unsafe {
            if is_from_glibc(layout.size()) {
                System.dealloc(memory, layout)
            } else {
                MiMalloc.dealloc(memory, layout)
            }
        }
    }

    unsafe fn realloc(&self, memory: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the rules are the same, and they make the new layout valid. Both blocks contain the copied bytes.
        unsafe {
            match (is_from_glibc(layout.size()), is_from_glibc(size)) {
                (true, true) => System.realloc(memory, layout, size),
                (false, false) => MiMalloc.realloc(memory, layout, size),
                _ => {
                    let moved = self.alloc(Layout::from_size_align_unchecked(size, layout.align()));
                    if !moved.is_null() {
                        moved.copy_from_nonoverlapping(memory, size.min(layout.size()));
                        self.dealloc(memory, layout);
                    }
                    moved
                }
            }
        }
    }
}

/// Lets glibc reuse up to 4 MB of free blocks in each thread. By default, it returns them to the system after most responses.
/// Must be called before other threads start.
pub(crate) fn configure() {
    #[cfg(target_env = "gnu")]
    for limit in [libc::M_TRIM_THRESHOLD, libc::M_MMAP_THRESHOLD] {
        // SAFETY: this only changes a number in the allocator.
        unsafe { libc::mallopt(limit, 4 << 20) };
    }
}

/// Returns unused memory to the system, until the process ends. By themselves, the allocators only do this while other memory
/// is allocated or freed. So an idle member would keep the memory of its last load.
pub(crate) fn return_unused_memory() {
    // mimalloc ignores the calls of a thread that has never allocated memory.
    drop(std::hint::black_box(Box::new(0)));
    loop {
        std::thread::sleep(KEPT_FOR);
        // SAFETY: any thread may call these functions at any time.
        unsafe {
            libmimalloc_sys::mi_collect(true);
            #[cfg(target_env = "gnu")]
            libc::malloc_trim(0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_keeps_its_content_when_it_changes_its_allocator() {
        let sizes = [1, MEDIUM.start() - 1, *MEDIUM.start(), *MEDIUM.end(), MEDIUM.end() + 1];
        for (from, to) in sizes.into_iter().flat_map(|from| sizes.map(|to| (from, to))) {
            let mut block = vec![0_u8; from];
            block.fill(7);
            block.reserve_exact(to.saturating_sub(from));
            block.resize(to, 7);
            block.shrink_to_fit();
            assert!(block.capacity() == to && block.iter().all(|byte| *byte == 7), "{from} to {to}");
        }
    }
}
