//! Faults of members, and of the connections between them.

use std::process::ExitStatus;
use std::time::Duration;

use super::{Cluster, ClusterError};
use crate::process::{Process, ProcessError};

impl Cluster {
    /// Holds back everything that the member `from` sends to the member `to`. The cluster must have been built
    /// with [`ClusterBuilder::with_network`](crate::ClusterBuilder::with_network).
    ///
    /// # Errors
    /// If the members' ids cannot be read.
    ///
    /// # Panics
    /// If the cluster was not built with a network.
    pub fn cut(&mut self, from: usize, to: usize) -> Result<(), ClusterError> {
        self.cut_all([(from, to)])
    }

    /// Cuts all connections between a member and the others, in both directions.
    ///
    /// # Errors
    /// As [`cut`](Self::cut).
    ///
    /// # Panics
    /// As [`cut`](Self::cut).
    pub fn isolate(&mut self, index: usize) -> Result<(), ClusterError> {
        let others = (0..self.members.len()).filter(|other| *other != index);
        let cuts: Vec<_> = others.flat_map(|other| [(index, other), (other, index)]).collect();
        self.cut_all(cuts)
    }

    /// Heals all connections.
    pub fn heal(&mut self) {
        self.cuts.clear();
        self.apply_cuts();
    }

    /// Delays everything that members send to each other by at least `latency`.
    ///
    /// # Panics
    /// As [`cut`](Self::cut).
    pub fn set_latency(&self, latency: Duration) {
        self.network.as_ref().expect("the cluster was built with a network").set_latency(latency);
    }

    fn cut_all(&mut self, cuts: impl IntoIterator<Item = (usize, usize)>) -> Result<(), ClusterError> {
        if self.ids.is_empty() {
            self.ids = self.wait("the ids of all members", |members| {
                let known = members[0].probe.members().map_err(|error| error.to_string())?;
                let id = |name: &str| known.iter().find(|member| member.name == name).map(|member| member.id);
                let ids = members.iter().map(|member| id(&member.spec.name));
                ids.collect::<Option<Vec<_>>>().ok_or_else(|| format!("{known:?}"))
            })?;
        }
        self.cuts.extend(cuts);
        self.apply_cuts();
        Ok(())
    }

    fn apply_cuts(&self) {
        let network = self.network.as_ref().expect("the cluster was built with a network");
        network.cut(self.ids.clone(), self.cuts.clone());
    }

    /// Returns whether a member that was started has ended by itself.
    pub fn has_ended(&mut self, index: usize) -> bool {
        let process = self.members[index].process.as_mut();
        process.is_some_and(|process| !matches!(process.exit_status(), Ok(None)))
    }

    /// Waits until a member has ended by itself, for example at a failpoint.
    ///
    /// # Errors
    /// If it is not running, or does not end before the deadline.
    pub fn wait_for_end(&mut self, index: usize) -> Result<ExitStatus, ClusterError> {
        let deadline = self.options.deadline;
        self.end(index, |process| process.collect(deadline))
    }

    /// Pauses a member with SIGSTOP.
    ///
    /// # Errors
    /// If it is not running.
    pub fn pause(&self, index: usize) -> Result<(), ClusterError> {
        self.signal(index, Process::pause)
    }

    /// Resumes a paused member with SIGCONT.
    ///
    /// # Errors
    /// If it is not running.
    pub fn resume(&self, index: usize) -> Result<(), ClusterError> {
        self.signal(index, Process::resume)
    }

    /// Removes the data of a stopped member.
    ///
    /// # Errors
    /// `Running`, or `Prepare` if the directory cannot be removed.
    pub fn wipe(&self, index: usize) -> Result<(), ClusterError> {
        let member = &self.members[index];
        if member.process.is_some() {
            return Err(ClusterError::Running { member: member.spec.name.clone() });
        }
        std::fs::remove_dir_all(&member.spec.data_dir).map_err(ClusterError::Prepare)
    }

    fn signal(
        &self,
        index: usize,
        what: impl FnOnce(&Process) -> Result<(), ProcessError>,
    ) -> Result<(), ClusterError> {
        let member = &self.members[index];
        let name = || member.spec.name.clone();
        let process = member.process.as_ref().ok_or_else(|| ClusterError::NotRunning { member: name() })?;
        what(process).map_err(|source| ClusterError::Process { member: name(), source })
    }
}
