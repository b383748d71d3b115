//! Starts members, and stops them again if a command fails.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context as _, bail};
use etcd_testkit::{Launch, MemberSpec, Process, last_lines, wait_until};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

use super::autopilot;
use super::progress::Progress;
use super::state::{Directory, State};
use super::view::{self, Role};
use crate::paths;

const LOG_LINES: usize = 15;

/// Members that were started by a command that is not complete yet. Dropping this kills them and removes the
/// files that they created.
pub(super) struct Launched<'a> {
    directory: &'a Directory,
    /// The state to restore; `None` if there was no cluster.
    before: Option<State>,
    processes: Vec<(usize, Process)>,
    created: Vec<PathBuf>,
    finished: bool,
}

/// Set when the user interrupts the command.
#[derive(Debug, Clone)]
pub(super) struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    pub(super) fn catch() -> anyhow::Result<Self> {
        let flag = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM, SIGHUP] {
            signal_hook::flag::register(signal, Arc::clone(&flag)).context("cannot catch signals")?;
        }
        Ok(Self(flag))
    }

    pub(super) fn check(&self) -> anyhow::Result<()> {
        if self.0.load(Ordering::Relaxed) {
            bail!("interrupted");
        }
        Ok(())
    }
}

impl<'a> Launched<'a> {
    pub(super) const fn new(directory: &'a Directory, before: Option<State>) -> Self {
        Self { directory, before, processes: Vec::new(), created: Vec::new(), finished: false }
    }

    /// Starts the member with this index, and saves its process in `state` and on disk.
    pub(super) fn start(&mut self, state: &mut State, index: usize) -> anyhow::Result<()> {
        let spec = self.directory.spec(state, &state.members[index]);
        let log = self.directory.log(&state.members[index]);
        let new_paths = [log.clone(), spec.data_dir.clone()];
        self.created.extend(new_paths.into_iter().filter(|path| !path.exists()));
        // The member reads the size of the cluster at its start.
        self.directory.save(state)?;

        let mut arguments = spec.own_arguments();
        arguments.extend(cluster_flags(self.directory, state, &spec).into_iter().map(OsString::from));
        let process =
            Process::start(&Launch { binary: state.binary.clone(), arguments, variables: Vec::new(), log })?;
        state.members[index].set_process(Some(process.id().clone()));
        self.processes.push((index, process));
        self.directory.save(state)
    }

    /// Waits until `done` returns true for all started members. Fails as soon as one of them exits.
    pub(super) fn wait(
        &mut self,
        state: &State,
        timeout: Duration,
        interrupt: &Interrupt,
        done: impl Fn(Role) -> bool,
    ) -> anyhow::Result<()> {
        let mut progress = Progress::new();
        let outcome = wait_until("every member to follow a leader", timeout, || {
            if let Err(error) = interrupt.check().and_then(|()| self.all_run(state)) {
                return Ok(Err(error));
            }
            let roles: Vec<_> = self
                .processes
                .iter()
                .map(|(index, _)| {
                    (*index, view::inspect_member(self.directory, state, &state.members[*index]).role)
                })
                .collect();
            let words: Vec<_> = roles
                .iter()
                .map(|(index, role)| format!("{} {}", state.members[*index].name, starting(*role)))
                .collect();
            progress.show(&words.join(" · "));
            if roles.iter().all(|(_, role)| done(*role)) { Ok(Ok(())) } else { Err(words.join(", ")) }
        });
        drop(progress);
        match outcome {
            Ok(outcome) => outcome,
            Err(error) => {
                let logs: Vec<_> =
                    self.processes.iter().map(|(index, _)| self.last_log_lines(state, *index)).collect();
                bail!("{error}\n{}", logs.join("\n"))
            }
        }
    }

    /// Keeps the members running after this command.
    pub(super) fn finish(mut self) {
        self.finished = true;
        for (_, process) in self.processes.drain(..) {
            let _runs_on = process.detach();
        }
    }

    fn all_run(&mut self, state: &State) -> anyhow::Result<()> {
        let mut ended = None;
        for (index, process) in &mut self.processes {
            if let Some(status) = process.exit_status()? {
                ended = Some((*index, status));
                break;
            }
        }
        let Some((index, status)) = ended else { return Ok(()) };
        bail!(
            "{} exited unexpectedly ({status})\n{}",
            state.members[index].name,
            self.last_log_lines(state, index)
        )
    }

    fn last_log_lines(&self, state: &State, index: usize) -> String {
        let log = self.directory.log(&state.members[index]);
        let lines = last_lines(&log, LOG_LINES);
        format!("--- last lines of {}:\n{}", paths::short(&log), lines.join("\n"))
    }
}

impl Drop for Launched<'_> {
    fn drop(&mut self) {
        if self.finished {
            return;
        }
        let count = self.processes.len();
        self.processes.clear();
        for path in &self.created {
            if let Err(error) = remove(path) {
                eprintln!("warning: cannot remove {}: {error}", path.display());
            }
        }
        // If there was no state before, the caller removes the directory.
        if let Some(before) = &self.before
            && let Err(error) = self.directory.save(before)
        {
            eprintln!("warning: {error:#}");
        }
        if count > 0 {
            let members = if count == 1 { "member" } else { "members" };
            eprintln!("the command failed: killed {count} new {members} and removed their files");
        }
    }
}

/// Returns the flags with which a member finds its cluster, and then those of the user.
fn cluster_flags(directory: &Directory, state: &State, own: &MemberSpec) -> Vec<String> {
    let mut flags = vec![
        format!("--initial-advertise-peer-urls={}", state.bootstrap.peer_url(own)),
        format!("--initial-cluster-token=local-{}", state.base_port),
    ];
    if state.bootstrap_flags.is_empty() {
        let specs = state.members.iter().map(|member| directory.spec(state, member));
        let pairs: Vec<_> =
            specs.map(|spec| format!("{}={}", spec.name, state.bootstrap.peer_url(&spec))).collect();
        flags.push(format!("--initial-cluster={}", pairs.join(",")));
    }
    flags.extend(state.bootstrap_flags.iter().cloned());
    if state.has_autopilot {
        flags.extend(autopilot::flags(directory));
    }
    flags.extend(state.arguments.iter().cloned());
    flags
}

/// Returns the word for the role of a member that was just started: it is normal that it does not respond
/// yet.
const fn starting(role: Role) -> &'static str {
    match role {
        Role::Starting => "starting",
        role => role.word(),
    }
}

fn remove(path: &Path) -> std::io::Result<()> {
    if path.is_dir() {
        fs::remove_dir_all(path)
    } else if path.exists() {
        fs::remove_file(path)
    } else {
        Ok(())
    }
}
