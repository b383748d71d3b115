//! A cluster of real processes on loopback.

mod faults;
mod waits;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use tempfile::TempDir;

use crate::builder::ClusterBuilder;
use crate::failpoints::Failpoints;
use crate::network::{Network, Route};
use crate::ports::{ReservedPort, reserve_ports};
use crate::probe::Probe;
use crate::process::{Launch, Process, ProcessError};
use crate::spec::{MemberSpec, Security};
use crate::wait::WaitError;

/// Ports of a member: for clients, for peers, for failpoints, and behind the network between members.
const PORTS: usize = 4;

/// Maximum time for a response of a member. It is long, because some tests send a request only once.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// A cluster with its own directory and reserved ports. Dropping it kills the processes and removes the
/// directory.
///
/// The directory is kept if a wait has failed or the thread panics. Its path is printed then.
#[derive(Debug)]
pub struct Cluster {
    members: Vec<Member>,
    options: ClusterBuilder,
    network: Option<Network>,
    /// The member ids, once a connection was cut.
    ids: Vec<u64>,
    /// Pairs of sender and receiver whose connections are cut.
    cuts: BTreeSet<(usize, usize)>,
    directory: Option<TempDir>,
    failed: Cell<bool>,
}

/// One member of a [`Cluster`], running or stopped.
#[derive(Debug)]
pub struct Member {
    spec: MemberSpec,
    log: PathBuf,
    probe: Probe,
    process: Option<Process>,
    failpoints: Failpoints,
    ports: Vec<ReservedPort>,
}

/// An operation on a cluster failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClusterError {
    /// The ports or the directory are not available.
    #[error("cannot prepare a cluster: {0}")]
    Prepare(#[source] io::Error),
    /// A member cannot be started, or cannot receive a signal.
    #[error("{member}: {source}")]
    Process {
        /// Name of the member.
        member: String,
        /// The cause.
        source: ProcessError,
    },
    /// The member is not running.
    #[error("{member} is not running")]
    NotRunning {
        /// Name of the member.
        member: String,
    },
    /// The member is already running.
    #[error("{member} is running")]
    Running {
        /// Name of the member.
        member: String,
    },
    /// A member has exited unexpectedly.
    #[error("{member} exited unexpectedly ({status}) while waiting for {what}\n{logs}")]
    Ended {
        /// Name of the member.
        member: String,
        /// Its exit status.
        status: String,
        /// The expected state.
        what: String,
        /// The last log lines of every member.
        logs: String,
    },
    /// The expected state was not reached.
    #[error("{source}\n{logs}")]
    Wait {
        /// The expected and the last observed state.
        source: WaitError,
        /// The last log lines of every member.
        logs: String,
    },
}

impl Member {
    /// Returns name, ports and data directory.
    #[must_use]
    pub const fn spec(&self) -> &MemberSpec {
        &self.spec
    }

    /// Returns the path of the log file.
    #[must_use]
    pub fn log(&self) -> &Path {
        &self.log
    }

    /// Returns the probe that sends HTTP requests to the member.
    #[must_use]
    pub const fn probe(&self) -> &Probe {
        &self.probe
    }

    /// Returns the failpoints of the member. They exist if the server was built with them.
    #[must_use]
    pub const fn failpoints(&self) -> &Failpoints {
        &self.failpoints
    }

    /// Returns the process id of a member that was started.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(|process| process.id().pid)
    }

    fn route(&self) -> Route {
        Route { advertised: self.spec.peer_port, listened: self.ports[3].get() }
    }

    /// Returns whether the member was started and is not paused.
    fn is_active(&self) -> bool {
        self.process.as_ref().is_some_and(|process| !process.id().is_paused())
    }
}

impl Cluster {
    /// Returns the options for a new cluster of `binary`.
    #[must_use]
    pub fn builder(binary: impl Into<PathBuf>) -> ClusterBuilder {
        ClusterBuilder::new(binary)
    }

    pub(crate) fn prepare(options: ClusterBuilder) -> Result<Self, ClusterError> {
        let directory = tempfile::Builder::new()
            .prefix("etcd-testkit-")
            .tempdir_in(&options.parent)
            .map_err(ClusterError::Prepare)?;
        let mut ports = reserve_ports(options.members * PORTS).map_err(ClusterError::Prepare)?;
        let member = |index: usize| {
            let name = format!("{}{index}", options.name_prefix);
            let own = ports.split_off(ports.len() - PORTS);
            let spec = MemberSpec {
                client_port: own[0].get(),
                peer_port: own[1].get(),
                data_dir: directory.path().join(&name),
                security: security(&options.security, index),
                name,
            };
            let log = directory.path().join(format!("{}.log", spec.name));
            Member {
                probe: Probe::with_timeout(&spec, RESPONSE_TIMEOUT),
                failpoints: Failpoints::new(own[2].get(), RESPONSE_TIMEOUT),
                spec,
                log,
                process: None,
                ports: own,
            }
        };
        let members: Vec<_> = (0..options.members).map(member).collect();
        let routes: Vec<_> = members.iter().map(Member::route).collect();
        let network = options.network.then(|| Network::start(&routes)).transpose();
        Ok(Self {
            members,
            network: network.map_err(ClusterError::Prepare)?,
            ids: Vec::new(),
            cuts: BTreeSet::new(),
            options,
            directory: Some(directory),
            failed: Cell::new(false),
        })
    }

    /// Returns all members, running or stopped.
    #[must_use]
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// Returns the member with this index.
    ///
    /// # Panics
    /// If there is none.
    #[must_use]
    pub fn member(&self, index: usize) -> &Member {
        &self.members[index]
    }

    /// Returns the client URLs of all members.
    #[must_use]
    pub fn client_urls(&self) -> Vec<String> {
        self.members.iter().map(|member| member.spec.client_url()).collect()
    }

    /// Starts a stopped member with the flags of a new cluster. etcd ignores these if the member has data.
    ///
    /// # Errors
    /// `Running`, or `Process` if it cannot be started.
    pub fn start(&mut self, index: usize) -> Result<(), ClusterError> {
        self.start_with(index, "")
    }

    /// Like [`start`](Self::start), with failpoints that are set from the beginning:
    /// `<name>=<terms>;<name>=<terms>`.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_with(&mut self, index: usize, failpoints: &str) -> Result<(), ClusterError> {
        let specs: Vec<_> = self.members.iter().map(|member| member.spec.clone()).collect();
        let mut arguments = specs[index].arguments(&specs, "etcd-testkit");
        arguments.extend(self.options.arguments.iter().cloned());
        self.launch(index, arguments, failpoints)
    }

    /// Starts a stopped member with `flags` instead of those of a new cluster. They come last, so they can also replace
    /// its name or an argument of the builder.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_with_flags(&mut self, index: usize, flags: &[String]) -> Result<(), ClusterError> {
        let mut arguments = self.members[index].spec.own_arguments();
        arguments.extend(self.options.arguments.iter().cloned());
        arguments.extend(flags.iter().map(OsString::from));
        self.launch(index, arguments, "")
    }

    /// Lets a member run another server from its next start.
    pub fn set_binary(&mut self, index: usize, binary: &Path) {
        self.options.other_binaries.insert(index, binary.to_owned());
    }

    fn launch(
        &mut self,
        index: usize,
        mut arguments: Vec<OsString>,
        failpoints: &str,
    ) -> Result<(), ClusterError> {
        if self.network.is_some()
            && let Some(flag) = arguments.iter().position(|argument| argument == "--listen-peer-urls")
        {
            arguments[flag + 1] = format!("http://127.0.0.1:{}", self.members[index].route().listened).into();
        }
        let options = &self.options;
        let binary = options.other_binaries.get(&index).unwrap_or(&options.binary).clone();
        let member = &mut self.members[index];
        if member.process.as_ref().is_some_and(|process| process.id().is_alive()) {
            return Err(ClusterError::Running { member: member.spec.name.clone() });
        }
        let variables = member.failpoints.variables(failpoints);
        let launch = Launch { binary, arguments, variables, log: member.log.clone() };
        let process = Process::start(&launch)
            .map_err(|source| ClusterError::Process { member: member.spec.name.clone(), source })?;
        member.process = Some(process);
        Ok(())
    }

    /// Kills a member with SIGKILL.
    ///
    /// # Errors
    /// If it is not running.
    pub fn kill(&mut self, index: usize) -> Result<ExitStatus, ClusterError> {
        self.end(index, Process::kill)
    }

    /// Sends SIGTERM, and waits until the member has ended.
    ///
    /// # Errors
    /// If it is not running, or does not end before the deadline.
    pub fn stop(&mut self, index: usize) -> Result<ExitStatus, ClusterError> {
        let deadline = self.options.deadline;
        self.end(index, |process| process.terminate(deadline))
    }

    fn end(
        &mut self,
        index: usize,
        how: impl FnOnce(&mut Process) -> Result<ExitStatus, ProcessError>,
    ) -> Result<ExitStatus, ClusterError> {
        let member = &mut self.members[index];
        let name = member.spec.name.clone();
        let Some(process) = &mut member.process else {
            return Err(ClusterError::NotRunning { member: name });
        };
        let status = how(process).map_err(|source| ClusterError::Process { member: name, source })?;
        member.process = None;
        Ok(status)
    }
}

impl Drop for Cluster {
    #[expect(clippy::print_stderr, reason = "prints the path of the data of a failed test")]
    fn drop(&mut self) {
        self.members.clear();
        if (self.failed.get() || std::thread::panicking())
            && let Some(directory) = self.directory.take()
        {
            eprintln!("the cluster's data and logs are kept in {}", directory.keep().display());
        }
    }
}

/// Returns the security of the member with this index.
fn security(of_all: &[Security], index: usize) -> Security {
    of_all.get(index).or_else(|| of_all.last()).cloned().unwrap_or_default()
}
