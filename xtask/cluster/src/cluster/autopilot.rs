//! `cluster wipe` and `cluster resize`. They only start and stop processes and write the size: the members change the
//! membership by themselves.

use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use etcd_testkit::{Probe, Signal, voter_ids, wait_until};

use super::control::{end, existing_lock};
use super::launch::Launched;
use super::ports::check_free;
use super::progress::Progress;
use super::state::{Directory, State};
use super::{names, view};

/// Maximum time until all members vote.
const DEADLINE: Duration = Duration::from_secs(120);

/// Returns whether the members can get the size of the cluster: it must be odd, and their server must have the flag.
pub(super) fn is_possible(state: &State) -> anyhow::Result<bool> {
    let help = Command::new(&state.binary).arg("--help").output();
    let help = help.with_context(|| format!("cannot run {}", state.binary.display()))?;
    let has_flag =
        String::from_utf8_lossy(&[help.stdout, help.stderr].concat()).contains("--cluster-size-file");
    Ok(has_flag && !state.members.len().is_multiple_of(2))
}

/// Returns the flags that turn the autopilot on. Its times are short, because a person waits for the command.
pub(super) fn flags(directory: &Directory) -> [String; 2] {
    [format!("--cluster-size-file={}", directory.size_file().display()), "--stabilization-time=2s".to_owned()]
}

pub(super) fn wipe(directory: &Directory, member: String) -> anyhow::Result<ExitCode> {
    let _lock = existing_lock(directory)?;
    let mut state = load(directory)?;
    let indexes = names::resolve(directory, &state, &[member])?;
    let (&[index], 2..) = (&indexes[..], state.members.len()) else {
        bail!("no member would be left that has the data");
    };
    check_others_run(directory, &state, Some(index))?;
    let member = &mut state.members[index];
    if let Some(id) = member.running() {
        end(&member.name, &id, Signal::KILL)?;
    }
    directory.remove_data(member)?;
    println!("killed {} and removed its data; it starts again with the same flags", member.name);
    start(directory, &mut state, index..index + 1)?;
    show_result(directory, &state)
}

pub(super) fn resize(directory: &Directory, size: u16) -> anyhow::Result<ExitCode> {
    let _lock = existing_lock(directory)?;
    let mut state = load(directory)?;
    let (old, new) = (state.members.len(), usize::from(size));
    check_step(old, new)?;
    check_others_run(directory, &state, None)?;
    // An earlier change may be incomplete. The quorum is only known afterwards.
    wait_until_all_vote(directory, &state)?;
    if new > old {
        state.grow(size)?;
        check_free(state.members[old..].iter())?;
        directory.create_certificates(&state)?;
        start(directory, &mut state, old..new)?;
    } else {
        for member in state.members.split_off(new) {
            if let Some(id) = member.running() {
                end(&member.name, &id, Signal::TERM)?;
            }
            directory.remove_member(&member)?;
            println!("stopped {} and removed its files", member.name);
        }
        directory.save(&state)?;
    }
    show_result(directory, &state)
}

fn load(directory: &Directory) -> anyhow::Result<State> {
    let state = directory.load_existing()?;
    ensure!(
        state.has_autopilot,
        "this needs an odd number of members, and a server with --cluster-size-file"
    );
    Ok(state)
}

/// Fails unless a cluster can go from `old` members to `new` in one step.
fn check_step(old: usize, new: usize) -> anyhow::Result<()> {
    ensure!(
        !new.is_multiple_of(2),
        "the size must be odd: {new} members tolerate no more failures than {}",
        new - 1
    );
    let quorum = old / 2 + 1;
    ensure!(
        new >= quorum,
        "{old} members cannot become {new} in one step: it takes {quorum} to remove the others"
    );
    Ok(())
}

/// Fails unless all members but `except` run.
fn check_others_run(directory: &Directory, state: &State, except: Option<usize>) -> anyhow::Result<()> {
    for (_, member) in state.members.iter().enumerate().filter(|(index, _)| Some(*index) != except) {
        let command = match member.running() {
            None => "start",
            Some(process) if process.is_paused() => "resume",
            Some(_) => continue,
        };
        bail!(
            "{0} is needed for this: cargo xtask cluster{1} {command} {0}",
            member.name,
            directory.option()
        );
    }
    Ok(())
}

/// Starts members. They keep running if the command is interrupted later, because they may be voters by then.
fn start(
    directory: &Directory,
    state: &mut State,
    indexes: impl Iterator<Item = usize>,
) -> anyhow::Result<()> {
    let mut launched = Launched::new(directory, directory.load()?);
    for index in indexes {
        launched.start(state, index)?;
    }
    launched.finish();
    Ok(())
}

/// Waits until all members vote, and prints their table.
fn show_result(directory: &Directory, state: &State) -> anyhow::Result<ExitCode> {
    wait_until_all_vote(directory, state)?;
    print!("{}", view::table(directory, state, &view::inspect(directory, state)));
    Ok(ExitCode::SUCCESS)
}

fn wait_until_all_vote(directory: &Directory, state: &State) -> anyhow::Result<()> {
    let probes: Vec<_> =
        state.members.iter().map(|member| Probe::of(&directory.spec(state, member))).collect();
    let mut progress = Progress::new();
    wait_until("all members to vote", DEADLINE, || {
        let names = state.members.iter().map(|member| member.name.as_str());
        let Err(observed) = voter_ids(names.zip(&probes)) else { return Ok(Ok(())) };
        if let Some(member) = state.members.iter().find(|member| member.running().is_none()) {
            let logs = format!("cargo xtask cluster{} logs {}", directory.option(), member.name);
            return Ok(Err(anyhow!("{} has exited; see: {logs}", member.name)));
        }
        progress.show(&view::summary(directory, state));
        Err(observed)
    })?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_keeps_the_size_odd_and_the_quorum() {
        for (old, new) in [(1, 3), (3, 3), (3, 7), (5, 3), (7, 5), (9, 5)] {
            check_step(old, new).unwrap();
        }
        let error = |old, new| check_step(old, new).unwrap_err().to_string();
        assert_eq!(error(3, 4), "the size must be odd: 4 members tolerate no more failures than 3");
        assert_eq!(error(3, 1), "3 members cannot become 1 in one step: it takes 2 to remove the others");
        assert_eq!(error(7, 3), "7 members cannot become 3 in one step: it takes 4 to remove the others");
    }
}
