//! `etcdctl lock`

use std::ffi::OsString;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{ExitStatus, Stdio};

use bytes::Bytes;
use clap::Args;
use etcd_cli::{Code, Failure, go};
use etcd_clientv3::{CallError, Candidate, Session};
use tokio::process::Command;

use super::bytes;
use super::signals::Signals;
use crate::cli::integer;
use crate::context::Context;
use crate::output::Reply;

/// Hold a lock while a command runs, or until it is interrupted
///
/// The command gets two environment variables. `ETCD_LOCK_KEY` is the key of the lock, and `ETCD_LOCK_REV` is
/// a number that increases with each holder. etcdctl exits with the exit code of the command. Put the options
/// of the command after `--`.
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl lock [OPTIONS] NAME [--] [COMMAND …]")]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Seconds until the lock is released if this client crashes
    #[arg(long, default_value = "10", value_parser = integer, value_name = "SECONDS")]
    ttl: i64,
}

/// The default TTL of a session in seconds.
pub(super) const DEFAULT_TTL: i64 = 60;

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let [name, command @ ..] = arguments.words.as_slice() else {
        let text = "lock takes a lock name argument and an optional command to execute";
        return Err(Failure::arguments(text));
    };
    let client = context.client().await?;
    let ttl = if arguments.ttl > 0 { arguments.ttl } else { DEFAULT_TTL };
    let mut session = Session::open(&client, ttl).await?;
    let mut signals = Signals::catch()?;
    let lock = Candidate::create(&client, &session, &bytes(name), Bytes::new()).await?;
    let has_waited = tokio::select! {
        outcome = lock.wait() => outcome?,
        () = signals.next() => {
            lock.resign().await?;
            return Err(Failure::new(Code::Error, "context canceled"));
        }
    };
    let held = lock.read().await?;
    if held.kvs.is_empty() {
        return Err(CallError::SessionExpired.into());
    }
    if !command.is_empty() {
        let revision = if has_waited { held.header.map_or(0, |h| h.revision) } else { lock.revision };
        let outcome = execute(command, &lock.key, revision).await;
        let unlocked = lock.resign().await;
        outcome?;
        return Ok(unlocked?);
    }
    context.show(&Reply::Range { response: held, values_only: false })?;
    tokio::select! {
        () = signals.next() => Ok(lock.resign().await?),
        () = session.lost() => Err(Failure::new(Code::Error, "session expired")),
    }
}

/// Runs a command with the lock in its environment.
async fn execute(command: &[OsString], key: &Bytes, revision: i64) -> Result<(), Failure> {
    use std::os::unix::ffi::OsStrExt as _;

    let [program, arguments @ ..] = command else { return Ok(()) };
    let status = Command::new(program)
        .args(arguments)
        .env("ETCD_LOCK_KEY", std::ffi::OsStr::from_bytes(key))
        .env("ETCD_LOCK_REV", revision.to_string())
        .stdin(Stdio::null())
        .status()
        .await;
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(ended(status)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            let program = go::quote(program.as_bytes());
            Err(Failure::new(Code::Error, format!("exec: {program}: executable file not found in $PATH")))
        }
        Err(error) => Err(Failure::new(Code::Error, error)),
    }
}

/// Returns the failure of a command with its exit code. As in Go, a command that was killed by a signal has
/// 255.
fn ended(status: ExitStatus) -> Failure {
    let text = match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit status {code}"),
        (None, signal) => format!("signal: {}", signal.unwrap_or_default()),
    };
    let code = status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX);
    Failure { code, ..Failure::new(Code::Error, text) }
}
