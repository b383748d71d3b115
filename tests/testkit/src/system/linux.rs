//! Asks `/proc`, and sends signals through process descriptors.

use procfs::net::TcpState;
use procfs::process::{FDTarget, Process, Stat, all_processes};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

use super::{ProcessState, Usage};

pub(crate) fn state(pid: u32) -> Option<ProcessState> {
    process(pid)?.stat().ok().map(state_of)
}

pub(crate) fn threads(pid: u32) -> Vec<ProcessState> {
    let threads = process(pid).and_then(|process| process.tasks().ok()).into_iter().flatten().flatten();
    threads.filter_map(|thread| thread.stat().ok()).map(state_of).collect()
}

pub(crate) fn usage(pid: u32) -> Option<Usage> {
    let process = process(pid)?;
    let stat = process.stat().ok()?;
    Some(Usage {
        cpu_seconds: (stat.utime + stat.stime) as f64 / procfs::ticks_per_second() as f64,
        resident_bytes: process.status().ok()?.vmrss? * 1024,
    })
}

pub(crate) fn command_line(pid: u32) -> Option<String> {
    Some(process(pid)?.cmdline().ok()?.join(" "))
}

pub(crate) fn boot_id() -> String {
    procfs::sys::kernel::random::boot_id().unwrap_or_default().trim().to_owned()
}

pub(crate) fn signal(pid: Pid, signal: Signal, is_intended: impl Fn() -> bool) -> Result<(), Errno> {
    // The descriptor always refers to the same process. So the check is still true when the signal is sent.
    let pinned = pidfd_open(pid, PidfdFlags::empty())?;
    if is_intended() { pidfd_send_signal(&pinned, signal) } else { Err(Errno::SRCH) }
}

pub(crate) fn listener_on(port: u16) -> Option<Result<u32, u32>> {
    let mut sockets = [procfs::net::tcp(), procfs::net::tcp6()].into_iter().flatten().flatten();
    let socket = sockets.find(|socket| {
        let ip = socket.local_address.ip().to_canonical();
        socket.state == TcpState::Listen
            && socket.local_address.port() == port
            && (ip.is_unspecified() || (ip.is_ipv4() && ip.is_loopback()))
    })?;
    let holds = |process: &Process| {
        let mut files = process.fd().into_iter().flatten().flatten();
        files.any(|file| matches!(file.target, FDTarget::Socket(inode) if inode == socket.inode))
    };
    let owner = all_processes().into_iter().flatten().flatten().find(holds);
    Some(owner.map(|process| process.pid.unsigned_abs()).ok_or(socket.uid))
}

fn process(pid: u32) -> Option<Process> {
    Process::new(i32::try_from(pid).ok()?).ok()
}

fn state_of(stat: Stat) -> ProcessState {
    ProcessState { name: stat.comm, state: stat.state, started: stat.starttime }
}
