//! Heap profiles, with the feature `heap-profiles`. It makes jemalloc the allocator of the whole program.

use std::ffi::CStr;

use anyhow::Context as _;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Records one allocation for each 2^19 bytes, as Go does. A thread returns unused memory to the system.
const OPTIONS: &CStr = c"prof:true,lg_prof_sample:19,background_thread:true";

#[expect(unsafe_code, reason = "jemalloc reads its options from this symbol before `main`")]
#[unsafe(export_name = "_rjem_malloc_conf")]
static OPTIONS_SYMBOL: &u8 = &OPTIONS.to_bytes()[0];

/// Returns a profile of the allocated memory. It blocks, because finding the names of functions takes long.
pub(super) fn profile() -> anyhow::Result<Vec<u8>> {
    let control = jemalloc_pprof::PROF_CTL.as_ref().context("the options of jemalloc turn profiles off")?;
    control.blocking_lock().dump_pprof()
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    #[inline(never)]
    fn allocate_much() -> Vec<u8> {
        vec![1; 64 << 20]
    }

    #[test]
    fn the_profile_names_the_function_that_has_allocated() {
        let _memory = std::hint::black_box(allocate_much());
        let mut message = Vec::new();
        flate2::read::GzDecoder::new(&*super::profile().unwrap()).read_to_end(&mut message).unwrap();
        let texts = String::from_utf8_lossy(&message);
        assert!(texts.contains("inuse_space") && texts.contains("allocate_much"), "{texts}");
    }
}
