//! Asks `ps`, on systems without Linux's `/proc`. It has only been run on Linux, by its test.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::process::Command;

use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process};

use super::{ProcessState, Usage};

pub(crate) fn state(pid: u32) -> Option<ProcessState> {
    Some(ProcessState {
        name: column(pid, "comm")?,
        state: column(pid, "state")?.chars().next()?,
        started: BuildHasherDefault::<DefaultHasher>::default().hash_one(column(pid, "lstart")?),
    })
}

/// `ps` has no portable option for threads.
pub(crate) fn threads(pid: u32) -> Vec<ProcessState> {
    state(pid).into_iter().collect()
}

pub(crate) fn usage(pid: u32) -> Option<Usage> {
    // Minutes and seconds, with hours before them on some systems.
    let add = |sum: f64, part: &str| Some(sum * 60.0 + part.parse::<f64>().ok()?);
    Some(Usage {
        cpu_seconds: column(pid, "time")?.split(':').try_fold(0.0, add)?,
        resident_bytes: column(pid, "rss")?.parse::<u64>().ok()? * 1024,
    })
}

pub(crate) fn command_line(pid: u32) -> Option<String> {
    column(pid, "args")
}

/// Start times contain the date, so they need no boot id.
pub(crate) const fn boot_id() -> String {
    String::new()
}

/// Another process may get the id between the check and the signal.
pub(crate) fn signal(pid: Pid, signal: Signal, is_intended: impl Fn() -> bool) -> Result<(), Errno> {
    if is_intended() { kill_process(pid, signal) } else { Err(Errno::SRCH) }
}

/// `ps` knows no ports.
pub(crate) const fn listener_on(_port: u16) -> Option<Result<u32, u32>> {
    None
}

fn column(pid: u32, name: &str) -> Option<String> {
    let output =
        Command::new("ps").args(["-o", &format!("{name}="), "-p", &pid.to_string()]).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_described_and_killed() {
        let Some(_ps) = crate::foreign("ps") else { return };
        let mut child = Command::new("sleep").arg("600").spawn().unwrap();
        let (id, pid) = (child.id(), Pid::from_child(&child));
        let described = (state(id), threads(id).len(), command_line(id), usage(id));
        assert_eq!(signal(pid, Signal::KILL, || false), Err(Errno::SRCH));
        signal(pid, Signal::KILL, || true).unwrap();
        child.wait().unwrap();
        let (Some(found), 1, Some(line), Some(_)) = &described else { panic!("{described:?}") };
        assert!(found.is_alive() && found.name.ends_with("sleep") && line == "sleep 600", "{described:?}");
        assert_eq!((state(id), boot_id(), listener_on(1)), (None, String::new(), None));
    }
}
