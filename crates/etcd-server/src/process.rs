//! Settings of the process in the operating system.

use std::net::{Ipv4Addr, UdpSocket};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::{info, warn};

/// The number of file descriptors that the server itself needs for the WAL, the database and peers.
const RESERVED_DESCRIPTORS: u64 = 150;

/// The limit of open files is too low.
#[derive(Debug, thiserror::Error)]
#[error(
    "file descriptor limit of etcd process is too low; please set higher (the limit is {limit}, 150 are reserved)"
)]
pub struct DescriptorLimit {
    /// The current limit.
    limit: u64,
}

/// Raises the soft limit of open files to the hard limit. Returns the number of files that are left for client
/// connections.
///
/// # Errors
/// [`DescriptorLimit`] if none are left.
pub(crate) fn client_descriptors() -> Result<usize, DescriptorLimit> {
    let limit = getrlimit(Resource::Nofile);
    if limit.current != limit.maximum {
        let raised = Rlimit { current: limit.maximum, maximum: limit.maximum };
        if let Err(error) = setrlimit(Resource::Nofile, raised) {
            warn!(%error, "cannot raise the limit of open files");
        }
    }
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    if limit <= RESERVED_DESCRIPTORS {
        return Err(DescriptorLimit { limit });
    }
    Ok(usize::try_from(limit - RESERVED_DESCRIPTORS).unwrap_or(usize::MAX))
}

/// Locks the memory of the process, so that it is never swapped. Each page is locked when it is first used.
///
/// # Errors
/// If the system refuses it, usually because of its limit of locked memory.
#[cfg(target_os = "linux")]
pub(crate) fn lock_memory() -> Result<(), MemoryLock> {
    use rustix::mm::{MlockAllFlags, mlockall};

    mlockall(MlockAllFlags::CURRENT | MlockAllFlags::FUTURE | MlockAllFlags::ONFAULT)
        .map_err(|error| MemoryLock(error.into()))
}

/// Returns an error, because only Linux can lock pages when they are first used.
#[cfg(not(target_os = "linux"))]
pub(crate) fn lock_memory() -> Result<(), MemoryLock> {
    Err(MemoryLock(std::io::ErrorKind::Unsupported.into()))
}

/// The memory cannot be locked, as `--memory-mlock` requires.
#[derive(Debug, thiserror::Error)]
#[error("--memory-mlock: cannot keep memory out of swap")]
pub struct MemoryLock(#[source] std::io::Error);

/// Notifies systemd that the member is ready. Without systemd, this does nothing.
pub(crate) fn notify_ready() {
    info!("notifying init daemon");
    match sd_notify::notify(&[sd_notify::NotifyState::Ready]) {
        Ok(()) => info!("successfully notified init daemon"),
        Err(error) => warn!(%error, "failed to notify systemd for readiness"),
    }
}

/// Asks systemd for the longest possible time to start, about an hour. Without systemd, this does nothing.
pub(crate) fn extend_start_timeout() {
    if let Err(error) = sd_notify::notify(&[sd_notify::NotifyState::ExtendTimeoutUsec(u32::MAX)]) {
        warn!(%error, "cannot ask systemd for more time to start");
    }
}

/// Returns the address that this host uses for connections to other hosts, if there is one. No packet is sent:
/// connecting a datagram socket only selects a route. The destination is an address that is reserved for
/// documentation.
pub fn default_host() -> Option<String> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect((Ipv4Addr::new(198, 51, 100, 1), 9)).ok()?;
    let address = socket.local_addr().ok()?.ip();
    (!address.is_loopback() && !address.is_unspecified()).then(|| address.to_string())
}

/// Returns the number of cores that this process may use, at least 1.
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
