//! This `etcdctl` has the output of Go's 3.7. This file lists the differences from 3.4 and 3.5.

use etcd_it::Reply;

use super::script::{AS_ROOT, How};

/// Commands with more output in 3.7: the command, a word of its line, and the difference.
const LATER: [(&str, &str, &str); 11] = [
    ("defrag", "", "how long it took"),
    ("endpoint hashkv", "", "the revision"),
    ("endpoint health", "", "since 3.5 on standard output, and not on standard error"),
    ("endpoint status", "", "use, quota and versions; lines of tables are drawn"),
    ("member add", "--learner", "that the member is a learner"),
    ("member list", "--hex", "since 3.5 ids in hexadecimal; later the usual names of fields"),
    ("member list", "=table", "since 3.5 lines are drawn"),
    ("snapshot save", "", "since 3.5 the server's version; later what the argument is"),
    ("txn", "=json", "since 3.5 parts have the names of the .proto file"),
    // For an invalid command line, 3.4 prints the help on standard output, and repeats the error.
    ("member list", "--wrong", "no help"),
    // 3.5 prints the response in Go's syntax.
    ("lease revoke", "=protobuf", "that there is no such format"),
];

/// Returns whether this `etcdctl` has printed the same as Go's.
pub(super) fn is_equal(how: How, line: &str, ours: &Reply, theirs: &Reply) -> bool {
    let line = line.strip_prefix(AS_ROOT).unwrap_or(line);
    if ours == theirs || ours.code != theirs.code {
        return ours == theirs;
    }
    if let How::Begins(start) = how {
        return [ours, theirs].iter().all(|response| response.stdout.starts_with(start));
    }
    let is_later =
        LATER.iter().any(|(command, word, _)| super::is_line_of(line, command) && line.contains(word));
    match ours.stderr.as_str() {
        _ if !is_later => false,
        "Error: protobuf not supported as output format\n" => theirs.stderr.contains("marshal unsupported"),
        _ if line.ends_with("--wrong") => ours.stderr.lines().next() == theirs.stderr.lines().next(),
        _ => says_as_much(&words(ours), &words(theirs)),
    }
}

/// The words of a response as both versions write them, without ids.
fn words(response: &Reply) -> Vec<String> {
    let mut text = format!("{}{}", response.stdout, response.stderr);
    for (old, new) in [
        ("_", ""),
        // Older tables can have no space between a number and its unit.
        ("0B", "0 B"),
        // Either the client or the server may report a timeout first.
        ("context deadline exceeded", "etcdserver: request timed out"),
    ] {
        text = text.replace(old, new);
    }
    text.split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !word.is_empty() && *word != "ID")
        .map(str::to_lowercase)
        .collect()
}

/// Whether `ours` has every word of `theirs`, in their order.
fn says_as_much(ours: &[String], theirs: &[String]) -> bool {
    let mut rest = ours.iter();
    theirs.iter().all(|word| rest.any(|ours| ours == word))
}
