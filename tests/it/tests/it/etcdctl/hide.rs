//! Removes values that are different in two clusters.

use serde_json::Value;

use super::sides::Side;

/// The values of one server, and their replacements.
pub(super) struct Replacements(Vec<(String, &'static str)>);

/// The texts before numbers that are different in each cluster.
const OWN_NUMBERS: [&str; 4] = ["\"raft_term\":", "\"RaftTerm\" : ", "raft term: ", "Raft term: "];

/// The least length of an id. No other number or word of the output is so long and hexadecimal.
const SHORTEST_ID: usize = 13;

impl Replacements {
    /// Requests the ids from the server.
    pub(super) fn of(side: &Side) -> Self {
        let list = side.ctl.json(&["member", "list"]);
        let mut hidden = vec![
            (side.lone.spec.client_url(), "CLIENT_URL"),
            (side.lone.spec.peer_url(), "PEER_URL"),
            (side.lone.spec.client_url().replace("http://", ""), "CLIENT_ADDRESS"),
            (side.lone.scratch.path().display().to_string(), "SCRATCH"),
        ];
        for (name, after_space, id) in [
            ("MEMBER", " MEMBER", &list["header"]["member_id"]),
            ("CLUSTER", " CLUSTER", &list["header"]["cluster_id"]),
        ] {
            let id = id.as_u64().expect("an id");
            hidden.push((format!("{id}"), name));
            // Some lines pad a short id with more spaces.
            hidden.push((format!(" {id:16x}"), after_space));
            hidden.push((format!("{id:x}"), name));
        }
        Self(hidden)
    }

    /// Returns `line` with the values of the server for `{member}`, `{scratch}`, `{url}` and `{peer}`, and for the only
    /// `{lease}` and the only `{learner}`.
    pub(super) fn fill(&self, line: &str, side: &Side) -> String {
        let member = self.0.iter().rfind(|(_, name)| *name == "MEMBER").expect("the member has an id");
        let mut line = line
            .replace("{member}", &member.0)
            .replace("{scratch}", &side.lone.scratch.path().display().to_string())
            .replace("{url}", &side.lone.spec.client_url())
            .replace("{peer}", &side.lone.spec.peer_url());
        // If the lease or learner is missing, the output of the command shows that.
        if line.contains("{lease}") {
            let leases = side.ctl.json(&["lease", "list"]);
            line = line.replace("{lease}", &hexadecimal(&leases["leases"][0]["id"]));
        }
        if line.contains("{learner}") {
            let list = side.ctl.json(&["member", "list"]);
            let learner = list["members"].as_array().unwrap().iter().find(|one| one["isLearner"] == true);
            line =
                line.replace("{learner}", &learner.map_or_else(String::new, |one| hexadecimal(&one["ID"])));
        }
        line
    }

    pub(super) fn hide(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (own, name) in &self.0 {
            text = text.replace(own, name);
        }
        for before in OWN_NUMBERS {
            let mut parts = text.split(before);
            let mut rest = parts.next().unwrap_or_default().to_owned();
            for part in parts {
                rest += before;
                rest += part.trim_start_matches(|letter: char| letter.is_ascii_digit());
            }
            text = rest;
        }
        // Later versions omit a revision that is not known.
        without_new_ids(&text).replace("\"Revision\" : 0\n", "")
    }
}

fn hexadecimal(id: &Value) -> String {
    id.as_u64().map_or_else(String::new, |id| format!("{id:x}"))
}

/// Replaces the ids of leases and new members.
fn without_new_ids(text: &str) -> String {
    let mut rest = text;
    let mut short = String::new();
    while !rest.is_empty() {
        let end = rest.find(|letter: char| !letter.is_ascii_alphanumeric()).unwrap_or(rest.len());
        let (word, after) = rest.split_at(end);
        let is_id = end >= SHORTEST_ID && word.bytes().all(|byte| byte.is_ascii_hexdigit());
        // Some lines pad an id to 16 characters.
        let padding = 16_usize.saturating_sub(end);
        if is_id && short.ends_with(&" ".repeat(1 + padding)) {
            short.truncate(short.len() - padding);
        }
        short += match word.trim_start_matches('0') {
            "" if is_id => "0",
            _ if is_id => "ID",
            _ => word,
        };
        let next = after.chars().next().map_or(0, char::len_utf8);
        short += &after[..next];
        rest = &after[next..];
    }
    short
}

/// Removes numbers and their units, and the spaces that fill table columns.
pub(super) fn numbers(text: &str) -> String {
    let mut short = String::new();
    for letter in text.chars() {
        let letter = if letter.is_ascii_digit() { '0' } else { letter };
        let again = short.ends_with(letter) && ['0', ' ', '-', '─'].contains(&letter);
        // `3.4` must have the same result as `34`.
        let in_number = letter == '.' && short.ends_with('0');
        if !again && !in_number {
            short.push(letter);
        }
    }
    for (unit, plain) in
        [("0µs", "0s"), ("0ms", "0s"), ("0 kB", "0 B"), ("0 MB", "0 B"), ("| 0 ", "|0"), ("0 |", "0|")]
    {
        short = short.replace(unit, plain);
    }
    short
}

#[test]
fn the_padding_of_a_short_id_is_hidden() {
    for id in [u64::MAX, u64::MAX >> 4, u64::MAX >> 8] {
        assert_eq!(without_new_ids(&format!("Member {id:16x} and {id:x}")), "Member ID and ID");
    }
    assert_eq!(without_new_ids("Member  ffffffffffffffff"), "Member  ID");
}
