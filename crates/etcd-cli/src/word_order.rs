//! Options before the name of their command, as in `etcdutl --data-dir DIR snapshot restore FILE`.
//!
//! clap only accepts an option after its command. Go's library first searches the line for the command, and then
//! parses all other words as the options and arguments of this command.
//!
//! # Source
//! cobra `command.go`, `Find`.

use std::ffi::OsString;

use clap::{Arg, Command};

/// Moves the names of the commands directly behind the program, which is the first word. The other words keep their order.
pub(crate) fn move_commands_first(program: &Command, words: &mut [OsString]) {
    // Before its command is known, an option may or may not have a value. Go's reading has priority, so that each
    // line that works there has the same meaning here. It finds no command in `--prefix get a`.
    let like_go = search(program, words, |_, _, _| true);
    let by_definition = search(program, words, is_value);
    let found = if like_go.fits() || !by_definition.fits() { like_go } else { by_definition };
    for (moved, position) in found.positions.into_iter().enumerate() {
        words[moved + 1..=position].rotate_right(1);
    }
}

/// The result of a search for a command.
struct Found<'a> {
    /// The program, the groups and the command.
    path: Vec<&'a Command>,
    /// The positions of their names in the line, without that of the program.
    positions: Vec<usize>,
    /// The options that stood before the command that could define them.
    early: Vec<String>,
}

impl Found<'_> {
    /// Returns whether this is a command that runs, and whether it has the options before it.
    fn fits(&self) -> bool {
        self.path.last().is_some_and(|command| !command.has_subcommands())
            && self.early.iter().all(|word| self.option(word).is_some())
    }

    fn option(&self, word: &str) -> Option<&Arg> {
        self.path.iter().find_map(|command| option(command, word))
    }
}

/// `has_value` decides whether the next word belongs to an option that is not defined yet.
fn search<'a>(
    program: &'a Command,
    words: &[OsString],
    has_value: fn(&Command, &str, &str) -> bool,
) -> Found<'a> {
    let mut found = Found { path: vec![program], positions: Vec::new(), early: Vec::new() };
    let mut group = program;
    let mut words = words.iter().map(|word| word.to_string_lossy()).enumerate().skip(1).peekable();
    while group.has_subcommands()
        && let Some((position, word)) = words.next().filter(|(_, word)| word != "--")
    {
        if !word.starts_with('-') && !word.is_empty() {
            let Some(command) = subcommand(group, &word) else { break };
            group = command;
            found.path.push(command);
            found.positions.push(position);
        } else if is_bare_option(&word) {
            let defined = found.option(&word).map(takes_word);
            words.next_if(|(_, next)| defined.unwrap_or_else(|| has_value(group, &word, next)));
            if defined.is_none() {
                found.early.push(word.into_owned());
            }
        }
    }
    found
}

/// Returns whether a word is only the name of an option, unlike `--rev=2` and `-wjson`. The help has no value.
fn is_bare_option(word: &str) -> bool {
    (word.starts_with("--") || word.len() == 2) && !word.contains('=') && !matches!(word, "--help" | "-h")
}

/// Returns the command with this name, or the only one that begins with it.
fn subcommand<'a>(group: &'a Command, word: &str) -> Option<&'a Command> {
    let mut longer = group.get_subcommands().filter(|command| command.get_name().starts_with(word));
    group.find_subcommand(word).or_else(|| longer.next().filter(|_| longer.next().is_none()))
}

fn option<'a>(command: &'a Command, word: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|arg| match word.strip_prefix("--") {
        Some(long) => arg.get_long() == Some(long),
        None => arg.get_short().is_some_and(|short| word.ends_with(short)),
    })
}

fn takes_word(arg: &Arg) -> bool {
    arg.get_action().takes_values() && !arg.is_require_equals_set()
}

/// Returns whether `next` is the value of the option `word`. The name of a command is only a value if this command has
/// no boolean flag `word`.
fn is_value(group: &Command, word: &str, next: &str) -> bool {
    !next.starts_with('-') && subcommand(group, next).is_none_or(|command| !has_switch(command, word))
}

/// Returns whether any command of a group has this boolean flag.
fn has_switch(group: &Command, word: &str) -> bool {
    option(group, word).is_some_and(|arg| !takes_word(arg))
        || group.get_subcommands().any(|command| has_switch(command, word))
}

#[cfg(test)]
mod tests {
    use clap::ArgAction;

    use super::*;
    use crate::with_go_syntax;

    fn check(lines: &[(&str, &str)]) {
        let value = |name: &'static str| Arg::new(name).long(name);
        let switch = |name| value(name).action(ArgAction::SetTrue);
        let restore = Command::new("restore").args([value("data-dir"), switch("skip")]);
        let program = Command::new("tool").args([value("out").short('w'), switch("hex")]).subcommands([
            Command::new("get").args([value("rev"), switch("prefix"), switch("keys-only").short('k')]),
            Command::new("put"),
            Command::new("mirror").arg(value("prefix")),
            Command::new("snapshot").arg(switch("all")).subcommands([restore, Command::new("status")]),
        ]);
        let program = with_go_syntax(program);
        for (line, expected) in lines {
            let mut words: Vec<OsString> =
                ["tool"].into_iter().chain(line.split(' ')).map(Into::into).collect();
            move_commands_first(&program, &mut words);
            assert_eq!(words[1..], expected.split(' ').collect::<Vec<_>>(), "{line}");
        }
    }

    /// Source: cobra `Find`, in the tools of etcd 3.7.1.
    #[test]
    fn commands_are_found_like_in_go() {
        check(&[
            ("--rev=2 get a", "get --rev=2 a"),
            ("--rev 2 --hex -w put -wjson g a", "g --rev 2 --hex -w put -wjson a"),
            ("--data-dir snapshot snapshot restore f", "snapshot restore --data-dir snapshot f"),
            ("snap --data-dir status --all r f", "snap r --data-dir status --all f"),
            ("--keys-only --prefix get a", "get --keys-only --prefix a"),
            ("--prefix a get", "get --prefix a"),
            ("--help get", "get --help"),
            ("get --prefix put", "get --prefix put"),
            ("--hex -- get a", "--hex -- get a"),
            ("--rev=2 nothing get", "--rev=2 nothing get"),
            ("--rev", "--rev"),
        ]);
    }

    #[test]
    fn a_boolean_flag_can_stand_directly_before_its_command() {
        check(&[
            ("--prefix get a", "get --prefix a"),
            ("--prefix --rev 2 get a", "get --prefix --rev 2 a"),
            ("-k get put", "get -k put"),
            ("--data-dir s --skip snapshot restore f", "snapshot restore --data-dir s --skip f"),
            ("--all snapshot status", "snapshot status --all"),
        ]);
    }
}
