//! The list of tests that could not run. The test runners hide the output of a test that passes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// Returns the text for the end of a run. Each line of `list` has a reason, a tab, and the name of a test.
pub(crate) fn summary(list: &str) -> String {
    let mut by_reason: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (reason, test) in list.lines().filter_map(|line| line.split_once('\t')) {
        by_reason.entry(reason).or_default().insert(test);
    }
    if by_reason.is_empty() {
        return "No test was skipped.\n".to_owned();
    }
    let mut text =
        "These tests were skipped, completely or in part. `.ci/run` installs what they need.\n".to_owned();
    for (reason, tests) in by_reason {
        let _infallible = writeln!(text, "  {reason}:");
        text.extend(tests.iter().map(|test| format!("    {test}\n")));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_are_grouped_by_their_reason() {
        assert_eq!(summary(""), "No test was skipped.\n");
        let text = summary("no curl\tb\nno ip\tc\nno curl\ta\nno curl\tb\n");
        assert!(text.ends_with("need.\n  no curl:\n    a\n    b\n  no ip:\n    c\n"), "{text}");
    }
}
