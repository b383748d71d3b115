//! Identifies processes, even if the kernel reuses process ids.

use rustix::io::Errno;
use rustix::process::{Pid, Signal};

use crate::system::ProcessState;
use crate::system::os::{self, boot_id};

/// A process, identified by its process id and its start time.
///
/// The kernel reuses process ids. So an id alone may belong to another process when a signal is sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessId {
    /// The kernel's process id.
    pub pid: u32,
    /// See [`ProcessState::started`].
    pub started: u64,
    /// Linux's id of the boot from which `started` counts; empty on other systems.
    pub boot: String,
}

/// A signal could not be sent.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SignalError {
    /// The process has ended. Its id may belong to another process now.
    #[error("process {pid} is no longer running")]
    Gone {
        /// The process id.
        pid: u32,
    },
    /// The kernel refused the signal.
    #[error("cannot signal process {pid}")]
    Refused {
        /// The process.
        pid: u32,
        /// The cause.
        source: Errno,
    },
}

impl ProcessId {
    /// Returns the current process with the id `pid`; `None` if there is none.
    #[must_use]
    pub fn of(pid: u32) -> Option<Self> {
        let started = ProcessState::read(pid)?.started;
        Some(Self { pid, started, boot: boot_id() })
    }

    /// Returns its state; `None` if it has ended, even if its parent has not waited for it yet.
    #[must_use]
    pub fn state(&self) -> Option<ProcessState> {
        let state = ProcessState::read(self.pid)?;
        (state.started == self.started && state.is_alive() && boot_id() == self.boot).then_some(state)
    }

    /// Returns whether the process is running or paused. After a kill, it is alive until its last thread has ended,
    /// because it keeps its ports and locks until then.
    #[must_use]
    pub fn is_alive(&self) -> bool {
        Self::of(self.pid).as_ref() == Some(self)
            && ProcessState::of_threads(self.pid).any(|thread| thread.is_alive())
    }

    /// Returns whether all threads of the process are stopped by SIGSTOP. A thread that waits for the disk
    /// stops later.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.state().is_some_and(|state| state.state == 'T')
            && ProcessState::of_threads(self.pid).all(|thread| thread.state == 'T' || !thread.is_alive())
    }

    /// Sends `signal` to this process. On Linux, it never reaches another one.
    ///
    /// # Errors
    /// `Gone` if it has ended; `Refused` if the kernel refuses.
    pub fn signal(&self, signal: Signal) -> Result<(), SignalError> {
        let gone = SignalError::Gone { pid: self.pid };
        let refused = |source| match source {
            Errno::SRCH => SignalError::Gone { pid: self.pid },
            source => SignalError::Refused { pid: self.pid, source },
        };
        let Some(pid) = i32::try_from(self.pid).ok().and_then(Pid::from_raw) else { return Err(gone) };
        os::signal(pid, signal, || self.is_alive()).map_err(refused)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::{Child, Command};

    struct Sleeper(Child);

    impl Sleeper {
        fn start() -> Self {
            Self(Command::new("sleep").arg("60").spawn().unwrap())
        }
    }

    impl Drop for Sleeper {
        fn drop(&mut self) {
            self.0.kill().unwrap();
            self.0.wait().unwrap();
        }
    }

    #[test]
    fn a_reused_process_id_gets_no_signal() {
        let sleeper = Sleeper::start();
        let real = ProcessId::of(sleeper.0.id()).unwrap();
        for other in [
            ProcessId { started: real.started + 1, ..real.clone() },
            ProcessId { boot: "another boot".into(), ..real.clone() },
        ] {
            assert!(!other.is_alive());
            assert!(matches!(other.signal(Signal::KILL), Err(SignalError::Gone { .. })));
        }
        assert!(real.is_alive());
    }

    #[test]
    fn a_killed_process_is_not_alive() {
        let mut sleeper = Sleeper::start();
        let id = ProcessId::of(sleeper.0.id()).unwrap();
        id.signal(Signal::KILL).unwrap();
        sleeper.0.wait().unwrap();
        assert!(!id.is_alive());
        assert!(matches!(id.signal(Signal::KILL), Err(SignalError::Gone { .. })));
    }

    #[test]
    fn invalid_process_ids() {
        for pid in [0, u32::MAX] {
            let id = ProcessId { pid, started: 0, boot: String::new() };
            assert!(matches!(id.signal(Signal::KILL), Err(SignalError::Gone { .. })));
        }
    }
}
