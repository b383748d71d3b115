//! Asks the operating system for the state, start time, CPU time and memory of processes, and for the process that
//! listens on a port.

#[cfg(target_os = "linux")]
pub(crate) mod linux;
#[cfg(any(test, not(target_os = "linux")))]
pub(crate) mod unix;

#[cfg(target_os = "linux")]
pub(crate) use linux as os;
#[cfg(not(target_os = "linux"))]
pub(crate) use unix as os;

/// The state of a process, or of one of its threads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessState {
    /// Name of the program. The kernel cuts it after 15 bytes.
    pub name: String,
    /// `R`, `S`, `D`: alive; `T`: paused; `Z`, `X`: dead.
    pub state: char,
    /// Stands for the start time: on Linux, clock ticks after boot. Together with the process id, it identifies a process.
    pub started: u64,
}

impl ProcessState {
    /// Reads the state of process `pid`; `None` if there is none.
    #[must_use]
    pub fn read(pid: u32) -> Option<Self> {
        os::state(pid)
    }

    /// Reads the states of all threads of process `pid`.
    pub fn of_threads(pid: u32) -> impl Iterator<Item = Self> {
        os::threads(pid).into_iter()
    }

    /// Returns false if the process has ended, even if its parent has not read the exit status yet.
    #[must_use]
    pub const fn is_alive(&self) -> bool {
        !matches!(self.state, 'Z' | 'X')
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
        os::usage(pid)
    }
}

/// Returns the command line of process `pid`, separated by spaces; empty if it cannot be read.
#[must_use]
pub fn command_line(pid: u32) -> String {
    os::command_line(pid).unwrap_or_default()
}

/// Returns the process that listens on TCP `port` of the loopback interface; `None` if there is none. If the process
/// is hidden from this user, returns `Err` with its user id. Only Linux tells this; other systems always get `None`.
#[must_use]
pub fn listener_on(port: u16) -> Option<Result<u32, u32>> {
    os::listener_on(port)
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    #[cfg(target_os = "linux")]
    fn the_own_listener_is_found() {
        use std::net::{TcpListener, TcpStream};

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
