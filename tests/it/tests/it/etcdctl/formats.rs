//! The script for `--write-out`: every command whose response has formats, in each of them.

use super::script::How::{self, AnyOrder, Same, Shape};

/// The formats of `--write-out`.
pub(super) const FORMATS: [&str; 5] = ["simple", "fields", "json", "protobuf", "table"];

/// Commands that print the same text in all formats, and leave a lease behind for some seconds.
pub(super) const WITHOUT_FORMATS: &[&str] = &["lock"];

/// Lines that are only compared in some formats.
const SOME_FORMATS: &[(&str, &[&str])] = &[("alarm disarm", &["simple", "json", "protobuf", "table"])];

/// The lines run after `script::LINES`, once with each format. `{turn}` is the number of the format.
const LINES: &[(How, &str)] = &[
    // Keys.
    (Same, "put f 1"),
    (Same, "put f <2> --prev-kv"),
    (Same, "put f/1 3"),
    (Same, "get f --prefix --limit=1"),
    (Same, "get f --keys-only"),
    (Same, "get f --count-only"),
    (Same, "get f --print-value-only"),
    (Same, "get f --hex"),
    (
        Same,
        "txn < value(\"f\") = \"<2>\"\\n\\nput f 3 --prev-kv\\nget f\\ndel f/ --prefix --prev-kv\\n\\n\\n",
    ),
    (Same, "del f --prev-kv"),
    (Same, "compaction 1{turn}"),
    // Leases.
    (Same, "lease grant 3000"),
    (Same, "put kept 1 --lease={lease}"),
    (Same, "get kept"),
    (Shape, "lease timetolive {lease} --keys"),
    (Same, "lease timetolive 7b"),
    (Same, "lease keep-alive --once {lease}"),
    (Same, "lease list"),
    (Same, "lease revoke {lease}"),
    // Users.
    (Same, "auth status"),
    (Same, "role add r{turn}"),
    (Same, "role grant-permission r{turn} read a"),
    (Same, "role grant-permission r{turn} readwrite p/ --prefix"),
    (Same, "role get r{turn}"),
    (Same, "role revoke-permission r{turn} a"),
    (Same, "role list"),
    (Same, "user add u{turn}:pw"),
    (Same, "user passwd u{turn} --interactive=false < other"),
    (Same, "user grant-role u{turn} r{turn}"),
    (Same, "user get u{turn}"),
    (Same, "user list"),
    (Same, "user revoke-role u{turn} r{turn}"),
    (Same, "user delete u{turn}"),
    (Same, "role delete r{turn}"),
    (Same, "user grant-role root root"),
    (Same, "auth enable"),
    (Same, "--user=root:pw auth disable"),
    // Members.
    (Same, "alarm list"),
    (Same, "alarm disarm"),
    (Shape, "defrag"),
    (Shape, "endpoint health"),
    (Shape, "endpoint status"),
    // The hash contains the ids of leases.
    (Shape, "endpoint hashkv"),
    // The table is narrower if an id begins with zeros.
    (Shape, "member list"),
    (Shape, "member list --hex"),
    (AnyOrder, "member add new --peer-urls=http://127.0.0.1:1{turn} --learner"),
    (AnyOrder, "member list"),
    (Same, "member promote {learner}"),
    (AnyOrder, "member remove {learner}"),
    (Same, "member update {member} --peer-urls=http://127.0.0.1:2{turn}"),
    (Same, "move-leader {member}"),
    (Same, "snapshot save {scratch}/{turn}.db"),
];

/// Undoes what `script::LINES` leaves behind.
const BEFORE: &[(How, &str)] = &[(Same, "lease revoke {lease}"), (Same, "member remove {learner}")];

/// Returns all lines, with their formats.
pub(super) fn lines() -> Vec<(How, String)> {
    let mut lines: Vec<_> = BEFORE.iter().map(|(how, line)| (*how, (*line).to_owned())).collect();
    for (turn, format) in FORMATS.iter().enumerate() {
        let with_format = |line: &str| {
            let line = line.replace("{turn}", &turn.to_string());
            let (command, input) = line.split_at(line.find(" < ").unwrap_or(line.len()));
            format!("{command} --write-out={format}{input}")
        };
        let is_compared =
            |line| SOME_FORMATS.iter().all(|(other, formats)| *other != line || formats.contains(format));
        lines.extend(
            LINES.iter().filter(|(_, line)| is_compared(*line)).map(|(how, line)| (*how, with_format(line))),
        );
    }
    lines
}

/// Returns whether `command` is in the script.
pub(super) fn has(command: &str) -> bool {
    LINES.iter().any(|(_, line)| super::is_line_of(line, command))
}
