//! `etcdctl watch`

mod execute;
mod typed;

use std::ffi::OsString;

use bytes::Bytes;
use clap::Args;
use etcd_cli::{Code, Failure, screen};
use etcd_clientv3::{WatchUpdate, Watches};
use etcd_proto::etcdserverpb::{WatchCreateRequest, WatchResponse};
use etcd_proto::keys::prefix_range;

use super::bytes;
use crate::cli::integer;
use crate::context::Context;
use crate::output::Reply;

/// Print changes of keys when they happen
///
/// With a COMMAND, runs it for each change. The command gets the change in the environment variables
/// `ETCD_WATCH_REVISION`, `ETCD_WATCH_EVENT_TYPE`, `ETCD_WATCH_KEY` and `ETCD_WATCH_VALUE`. The keys to watch
/// can also be set with the variables `ETCDCTL_WATCH_KEY` and `ETCDCTL_WATCH_RANGE_END`.
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl watch [OPTIONS] [KEY [END]] [-- COMMAND …]")]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<OsString>,
    #[arg(hide = true, last = true)]
    command: Vec<OsString>,
    /// Read lines such as `watch KEY` from standard input; `progress` requests the progress
    #[arg(long, short)]
    interactive: bool,
    #[command(flatten)]
    options: Options,
}

/// The options of one watcher, on the command line or in a typed line.
#[derive(Debug, Args)]
struct Options {
    /// Watch all keys that begin with KEY
    #[arg(long)]
    prefix: bool,
    /// Start with the changes of this revision; 0 means the next change
    #[arg(long, default_value = "0", value_parser = integer, value_name = "REVISION")]
    rev: i64,
    /// Also print the previous key-value pairs
    #[arg(long)]
    prev_kv: bool,
    /// Print the progress regularly
    #[arg(long)]
    progress_notify: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let keys = Keys::of_environment()?;
    if arguments.interactive {
        return typed::run(context, &keys).await;
    }
    let ends_open = std::env::args_os().next_back().is_some_and(|last| last == "--");
    let create =
        arguments.options.request(&arguments.words, &keys, !arguments.command.is_empty(), ends_open)?;
    let client = context.client().await?;
    let mut watches = Watches::new(client);
    watches.add(create).await;
    loop {
        let (_, update) = watches.next().await;
        if show(context, update, &arguments.command).await? {
            return Err(Failure::new(Code::Interrupted, "watch is canceled by the server"));
        }
    }
}

/// The keys from the environment variables.
struct Keys {
    key: Bytes,
    end: Bytes,
}

impl Keys {
    fn of_environment() -> Result<Self, Failure> {
        let [key, end] = ["ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"]
            .map(|name| bytes(&std::env::var_os(name).unwrap_or_default()));
        if key.is_empty() && !end.is_empty() {
            return Err(Failure::arguments(format!(
                "ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END={}",
                etcd_cli::go::quote(&end)
            )));
        }
        Ok(Self { key, end })
    }
}

impl Options {
    /// Returns the request for the keys in `words` or in the environment. `ends_open` is true if the line
    /// ends with `--`.
    fn request(
        &self,
        words: &[OsString],
        environment: &Keys,
        has_command: bool,
        ends_open: bool,
    ) -> Result<WatchCreateRequest, Failure> {
        const COUNT: &str = "bad number of arguments";
        if ends_open && !has_command {
            return Err(Failure::arguments(format!("{COUNT} (found separator --, but no commands)")));
        }
        if !environment.key.is_empty() && !words.is_empty() {
            return Err(Failure::arguments(format!("{COUNT} (found conflicting environment key)")));
        }
        let words: Vec<Bytes> = words.iter().map(|word| bytes(word)).collect();
        let (key, range_end) = match words.as_slice() {
            [] if environment.key.is_empty() => return Err(Failure::arguments(COUNT)),
            [] => (environment.key.clone(), environment.end.clone()),
            [key, end] => (key.clone(), end.clone()),
            [key, ..] => (key.clone(), Bytes::new()),
        };
        if self.prefix && !range_end.is_empty() {
            return Err(Failure::arguments("`range_end` and `--prefix` are mutually exclusive"));
        }
        let (key, range_end) = if self.prefix { prefix_range(key) } else { (key, range_end) };
        Ok(WatchCreateRequest {
            key,
            range_end,
            start_revision: self.rev,
            progress_notify: self.progress_notify,
            prev_kv: self.prev_kv,
            ..WatchCreateRequest::default()
        })
    }
}

/// Prints an update and runs the command for it. Returns whether the watcher has ended.
async fn show(context: &Context, update: WatchUpdate, command: &[OsString]) -> Result<bool, Failure> {
    match update {
        WatchUpdate::Closed => Ok(true),
        WatchUpdate::Canceled(response, reason) => {
            screen::warn(format_args!("watch was canceled ({reason})"));
            context.show(&Reply::Watch(response))?;
            Ok(true)
        }
        WatchUpdate::Response(response) => {
            let revision = revision(&response);
            if response.events.is_empty() {
                screen::print_line(format_args!("progress notify: {revision}"))?;
            }
            context.show(&Reply::Watch(response.clone()))?;
            if !command.is_empty() {
                for event in &response.events {
                    execute::run(command, revision, event).await?;
                }
            }
            Ok(false)
        }
    }
}

fn revision(response: &WatchResponse) -> i64 {
    response.header.as_ref().map_or(0, |header| header.revision)
}

#[cfg(test)]
mod tests;
