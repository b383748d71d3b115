//! Runs every command of Go's `etcdctl` 3.4 and 3.5. Both programs, Go's and that of this workspace, call both servers.
//! Exit codes and texts must be equal, except for ids, times, sizes, and what later versions have changed.

mod formats;
mod going_on;
mod hide;
mod later;
mod ours;
mod perf;
mod protobuf;
mod script;
mod sides;
mod v2;

use std::collections::BTreeSet;

use etcd_it::Reply;

use hide::Replacements;
use later::is_equal;
use script::{COMMANDS, How, LINES};
use sides::{Side, Version};

#[test]
fn every_command_is_in_the_table_and_every_row_is_tested() {
    let (Some(old), Some(newer)) = (Version::Old.commands(), Version::Newer.commands()) else { return };
    let listed: BTreeSet<String> = COMMANDS.iter().map(|(name, _)| (*name).to_owned()).collect();
    let known = old.union(&newer).cloned().collect();
    assert_eq!(listed, known, "the table and `etcdctl help`");
    for (name, reason) in COMMANDS {
        let has_formats = !formats::WITHOUT_FORMATS.contains(name);
        let is_played = if has_formats {
            formats::has(name)
        } else {
            LINES.iter().any(|(_, line)| is_line_of(line, name))
        };
        assert_eq!(
            is_played,
            reason.is_none(),
            "{name}: a command must be in the script, or have a reason in the table"
        );
    }
}

/// Returns whether a line of a script runs `command`.
fn is_line_of(line: &str, command: &str) -> bool {
    let line = line.strip_prefix(script::AS_ROOT).unwrap_or(line);
    line == command || line.starts_with(&format!("{command} "))
}

#[test]
fn commands_have_the_output_of_etcd_3_4() {
    compare(Version::Old, LINES.iter().map(|(how, line)| (*how, (*line).to_owned())));
}

#[test]
fn commands_have_the_output_of_etcd_3_5_in_all_formats() {
    let lines = LINES.iter().map(|(how, line)| (*how, (*line).to_owned()));
    compare(Version::Newer, lines.chain(formats::lines()));
}

/// Runs the lines on all sides. Compares the two servers, using Go's `etcdctl`. Also compares the two `etcdctl`
/// programs on each server.
fn compare(version: Version, lines: impl Iterator<Item = (How, String)>) {
    let Some(sides) = version.start() else { return };
    let lines: Vec<(How, String)> = lines.collect();
    let [ours, our_server, our_ctl, go] = sides.each(|side| {
        let hidden = Replacements::of(side);
        lines.iter().map(|(how, line)| run_line(side, &hidden, *how, line)).collect::<Vec<Reply>>()
    });
    let mut different = Vec::new();
    for (at, (how, line)) in lines.iter().enumerate() {
        let mut check = |what: &str, is_right: bool, ours: &Reply, theirs: &Reply| {
            if !is_right {
                different.push(format!("{what}: etcdctl {line}\n  ours   {ours:?}\n  theirs {theirs:?}"));
            }
        };
        check("server", is_same_response(*how, &our_server[at], &go[at]), &our_server[at], &go[at]);
        for (what, ours, theirs) in [
            ("etcdctl with this server", &ours[at], &our_server[at]),
            ("etcdctl with Go's server", &our_ctl[at], &go[at]),
        ] {
            check(what, is_equal(*how, line, ours, theirs), ours, theirs);
        }
    }
    assert!(different.is_empty(), "{}", different.join("\n"));
}

/// Returns whether Go's `etcdctl` has got the same response from this server as from Go's.
fn is_same_response(how: How, ours: &Reply, theirs: &Reply) -> bool {
    match how {
        How::Same | How::Shape | How::AnyOrder => ours == theirs,
        How::Begins(start) => ours.code == theirs.code && ours.stdout.starts_with(start),
        How::Newer(said) => ours.stderr.contains(said) && ours.code != Some(0),
    }
}

/// Returns the output of one line of the script, without values that are different in two clusters.
fn run_line(side: &Side, hidden: &Replacements, how: How, line: &str) -> Reply {
    let line = hidden.fill(line, side);
    let (command, input) = line.split_once(" < ").unwrap_or((&line, ""));
    let words: Vec<&str> = command.split(' ').map(|word| if word == "''" { "" } else { word }).collect();
    let output = side.ctl.output(&words, &input.replace("\\n", "\n"));
    let message = Some(&output.stdout).filter(|text| !text.is_empty() && command.contains("=protobuf"));
    let message = message.and_then(|bytes| protobuf::describe(bytes));
    let mut response = Reply::from(output);
    response.stdout = message.unwrap_or(response.stdout);
    for text in [&mut response.stdout, &mut response.stderr] {
        *text = hidden.hide(text);
        match how {
            How::Shape => *text = hide::numbers(text),
            How::AnyOrder => {
                let between = [' ', ',', '{', '}', '[', ']', '\n', '"', '─'];
                let mut words: Vec<&str> = text.split(between).filter(|word| !word.is_empty()).collect();
                words.sort_unstable();
                *text = words.join(" ");
            }
            _ => {}
        }
    }
    response
}
