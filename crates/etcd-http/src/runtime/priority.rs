//! The priority of threads for work that takes long, such as large responses and checks of passwords.

/// The nice value of these threads. A few clients that ask for such work all the time would otherwise slow down all others
/// on a busy machine.
#[cfg(target_os = "linux")]
pub(crate) const BLOCKING_NICE: i32 = 10;

/// Their time slice in nanoseconds. It is longer than that of other threads, which may therefore interrupt them at once.
/// Linux before 6.12 ignores it.
#[cfg(target_os = "linux")]
const SLICE: u64 = 20_000_000;

/// Lowers the priority of the current thread, for work that takes long. It cannot be raised again.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "rustix has no function that sets the time slice")]
pub fn lower_priority() {
    let mut attributes = libc::sched_attr {
        size: size_of::<libc::sched_attr>() as u32,
        sched_policy: libc::SCHED_OTHER.cast_unsigned(),
        sched_flags: 0,
        sched_nice: BLOCKING_NICE,
        sched_priority: 0,
        sched_runtime: SLICE,
        sched_deadline: 0,
        sched_period: 0,
    };
    // SAFETY: the kernel only uses `size` bytes of the attributes, and only during the call. Thread 0 is the current one.
    if unsafe { libc::syscall(libc::SYS_sched_setattr, 0, &raw mut attributes, 0) } != 0 {
        tracing::debug!(error = %std::io::Error::last_os_error(), "cannot lower the priority of a thread");
    }
}

/// Does nothing. On this system, the nice value belongs to the whole process.
#[cfg(not(target_os = "linux"))]
pub fn lower_priority() {}
