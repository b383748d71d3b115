//! Reads `/proc`: state, start time, CPU time and memory of processes, and the process that listens on a
//! port.

use procfs::net::TcpState;
use procfs::process::{FDTarget, Process, Stat, all_processes};

/// The relevant fields of `/proc/<pid>/stat`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessState {
    /// Name of the program. The kernel cuts it after 15 bytes.
    pub name: String,
    /// `R`, `S`, `D`: alive; `T`: paused; `Z`, `X`: dead.
    pub state: char,
    /// Start time in clock ticks after boot. Together with the process id, it identifies a process.
    pub started: u64,
}

impl ProcessState {
    /// Reads the state of process `pid`; `None` if there is none.
    #[must_use]
    pub fn read(pid: u32) -> Option<Self> {
        process(pid)?.stat().ok().map(Self::new)
    }

    /// Reads the states of all threads of process `pid`.
    pub fn of_threads(pid: u32) -> impl Iterator<Item = Self> {
        let threads = process(pid).and_then(|process| process.tasks().ok()).into_iter().flatten().flatten();
        threads.filter_map(|thread| thread.stat().ok()).map(Self::new)
    }

    /// Returns false if the process has ended, even if its parent has not read the exit status yet.
    #[must_use]
    pub const fn is_alive(&self) -> bool {
        !matches!(self.state, 'Z' | 'X')
    }

    fn new(stat: Stat) -> Self {
        Self { name: stat.comm, state: stat.state, started: stat.starttime }
    }
}

/// CPU time and memory of a process.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Usage {
    /// User and system time until now, in seconds.
    pub cpu_seconds: f64,
    /// Current resident memory, in bytes.
    pub resident_bytes: u64,
}

impl Usage {
    /// Reads the usage of process `pid`; `None` if there is none.
    #[must_use]
    pub fn read(pid: u32) -> Option<Self> {
        let process = process(pid)?;
        let stat = process.stat().ok()?;
        Some(Self {
            cpu_seconds: (stat.utime + stat.stime) as f64 / procfs::ticks_per_second() as f64,
            resident_bytes: process.status().ok()?.vmrss? * 1024,
        })
    }
}

/// Returns the command line of process `pid`, separated by spaces; empty if it cannot be read.
#[must_use]
pub fn command_line(pid: u32) -> String {
    process(pid).and_then(|process| process.cmdline().ok()).unwrap_or_default().join(" ")
}

/// Returns the process that listens on TCP `port` of the loopback interface; `None` if there is none. If the process
/// is hidden from this user, returns `Err` with its user id.
#[must_use]
pub fn listener_on(port: u16) -> Option<Result<u32, u32>> {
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

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn the_own_listener_is_found() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        assert_eq!(listener_on(address.port()), Some(Ok(std::process::id())));
        let _connection = (TcpStream::connect(address).unwrap(), listener.accept().unwrap());
        drop(listener);
        assert_ne!(
            listener_on(address.port()),
            Some(Ok(std::process::id())),
            "a connection is not a listener"
        );
    }

    #[test]
    fn the_own_usage_is_plausible() {
        let usage = Usage::read(std::process::id()).unwrap();
        assert!(usage.resident_bytes > 100_000, "{usage:?}");
    }
}
