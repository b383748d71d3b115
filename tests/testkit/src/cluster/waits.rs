//! Waits for states of a cluster.

use super::{Cluster, ClusterError, Member};
use crate::tail::last_lines;
use crate::voters::voter_ids;
use crate::wait::wait_until;

const LOG_LINES: usize = 8;

impl Cluster {
    /// Waits until exactly one member is the leader and all others know a leader. Returns its index. Stopped
    /// and paused members are ignored.
    ///
    /// # Errors
    /// If this state is not reached before the deadline.
    pub fn wait_for_leader(&mut self) -> Result<usize, ClusterError> {
        self.wait("one leader that every running member knows", |members| {
            let mut leaders = Vec::new();
            for (index, member) in members.iter().enumerate().filter(|(_, member)| member.is_active()) {
                let metrics = member.probe.metrics().map_err(|error| error.to_string())?;
                if metrics.is_leader() {
                    leaders.push(index);
                } else if !metrics.has_leader() {
                    return Err(format!("{} knows no leader", member.spec.name));
                }
            }
            match leaders[..] {
                [leader] => Ok(leader),
                _ => Err(format!("{} members are leaders", leaders.len())),
            }
        })
    }

    /// Waits until the member reports that it is healthy.
    ///
    /// # Errors
    /// If it is not healthy before the deadline.
    pub fn wait_for_health(&mut self, index: usize) -> Result<(), ClusterError> {
        let what = format!("{} to be healthy", self.members[index].spec.name);
        self.wait(&what, |members| match members[index].probe.health() {
            Ok(true) => Ok(()),
            Ok(false) => Err("it is not healthy".to_owned()),
            Err(error) => Err(error.to_string()),
        })
    }

    /// Waits until these members are ready, and are the only voters; see [`voter_ids`]. Returns their ids.
    ///
    /// # Errors
    /// If this state is not reached before the deadline.
    pub fn wait_for_voters(&mut self, indexes: &[usize]) -> Result<Vec<u64>, ClusterError> {
        self.wait(&format!("the members {indexes:?} to be the voters"), |members| {
            let voters = indexes.iter().map(|index| &members[*index]);
            voter_ids(voters.map(|member| (member.spec.name.as_str(), &member.probe)))
        })
    }

    /// Waits for a state of the cluster, see [`wait_until`]. Fails early if a started member exits.
    ///
    /// # Errors
    /// If the state is not reached. The error contains the last log lines of every member.
    pub fn wait<T>(
        &mut self,
        what: &str,
        mut check: impl FnMut(&[Member]) -> Result<T, String>,
    ) -> Result<T, ClusterError> {
        let members = &mut self.members;
        let outcome = wait_until(what, self.options.deadline, || match first_ended(members) {
            Some(ended) => Ok(Err(ended)),
            None => check(members).map(Ok),
        });
        let ended = match outcome {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(ended)) => Ok(ended),
            Err(error) => Err(error),
        };
        self.failed.set(true);
        let logs = self.last_log_lines();
        Err(match ended {
            Ok((member, status)) => ClusterError::Ended { member, status, what: what.to_owned(), logs },
            Err(source) => ClusterError::Wait { source, logs },
        })
    }

    fn last_log_lines(&self) -> String {
        let mut text = String::new();
        for member in &self.members {
            text += &format!("--- {} ({})\n", member.spec.name, member.log.display());
            for line in last_lines(&member.log, LOG_LINES) {
                text += &line;
                text.push('\n');
            }
        }
        text
    }
}

/// Returns the name and exit status of a started member that has exited.
fn first_ended(members: &mut [Member]) -> Option<(String, String)> {
    members.iter_mut().find_map(|member| {
        let name = member.spec.name.clone();
        match member.process.as_mut()?.exit_status() {
            Ok(None) => None,
            Ok(Some(status)) => Some((name, status.to_string())),
            Err(error) => Some((name, error.to_string())),
        }
    })
}
