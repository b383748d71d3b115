//! `watch --interactive`: adds watchers for lines on standard input.

use std::collections::HashMap;
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;

use clap::{CommandFactory as _, FromArgMatches as _, Parser};
use etcd_cli::{Code, Failure, screen, with_go_syntax};
use etcd_clientv3::Watches;
use etcd_proto::etcdserverpb::WatchCreateRequest;
use tokio::io::{AsyncBufReadExt as _, BufReader};

use super::{Keys, Options, show};
use crate::commands::txn::words;
use crate::context::Context;

/// A line such as `watch --prefix a/ -- echo changed`.
#[derive(Debug, Parser)]
#[command(name = "watch")]
struct Line {
    words: Vec<OsString>,
    #[arg(last = true)]
    command: Vec<OsString>,
    #[command(flatten)]
    options: Options,
}

/// Runs until standard input ends or a command fails.
pub(super) async fn run(context: &Context, keys: &Keys) -> Result<(), Failure> {
    let mut watches = Watches::new(context.client().await?);
    let mut commands: HashMap<i64, Vec<OsString>> = HashMap::new();
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    loop {
        tokio::select! {
            line = lines.next_line() => match line {
                Ok(Some(line)) => match parse(&line, keys)? {
                    Typed::Watch(create, command) => {
                        commands.insert(watches.add(create).await, command);
                    }
                    Typed::Progress => watches.request_progress().await,
                    Typed::Invalid(reason) => screen::warn(reason),
                },
                Ok(None) => return Err(unreadable("EOF")),
                Err(error) => return Err(unreadable(error)),
            },
            (id, update) = watches.next() => {
                // The other watchers continue.
                let _is_last = show(context, update, commands.get(&id).map_or(&[][..], Vec::as_slice)).await?;
            }
        }
    }
}

fn unreadable(reason: impl std::fmt::Display) -> Failure {
    Failure::new(Code::InvalidInput, format!("error reading watch request line: {reason}"))
}

enum Typed {
    Watch(WatchCreateRequest, Vec<OsString>),
    Progress,
    Invalid(String),
}

fn parse(line: &str, keys: &Keys) -> Result<Typed, Failure> {
    let words = words(line.as_bytes()).map_err(|error| Failure::new(Code::InvalidInput, error))?;
    let words: Vec<OsString> = words.into_iter().map(|word| OsString::from_vec(word.into())).collect();
    match words.first().and_then(|word| word.to_str()) {
        None => Ok(Typed::Invalid(format!("Invalid command: {line} (watch and progress supported)"))),
        Some("progress") => Ok(Typed::Progress),
        Some("watch") if words.len() < 2 && keys.key.is_empty() => {
            Ok(Typed::Invalid(format!("Invalid command {line} (command type or key is not provided)")))
        }
        Some("watch") => {
            let ends_open = words.last().is_some_and(|last| last == "--");
            let line = with_go_syntax(Line::command())
                .try_get_matches_from(words)
                .and_then(|matches| Line::from_arg_matches(&matches))
                .map_err(|error| Failure::arguments(error.to_string().trim_start_matches("error: ")))?;
            let create = line.options.request(&line.words, keys, !line.command.is_empty(), ends_open)?;
            Ok(Typed::Watch(create, line.command))
        }
        Some(_) => Ok(Typed::Invalid(format!("Invalid command {line} (only support watch)"))),
    }
}
