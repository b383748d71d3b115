use super::Guarantee::{Atomic, Bookmarkable, Ordered, Reliable, Resumable, Unique};
use super::{Guarantee, Message, check_watch};

/// Revision 5 has two changes. The revisions 4, 7 and 9 have changed other keys.
const CHANGES: [(i64, char); 6] = [(2, 'a'), (3, 'a'), (5, 'a'), (5, 'b'), (6, 'a'), (8, 'b')];
const NEWEST: i64 = 9;

/// Parses messages such as `from 3 at 1 | 3a | 5a 5b | progress 5 | compacted 7`.
fn parse(history: &str) -> Vec<Message<char>> {
    let number = |text: &str| text.parse().unwrap();
    let event = |text: &&str| (number(&text[..text.len() - 1]), text.chars().last().unwrap());
    let message = |text: &str| match text.split_whitespace().collect::<Vec<_>>()[..] {
        ["from", start, "at", revision] => {
            Message::Created { start: number(start), revision: number(revision) }
        }
        ["progress", revision] => Message::Progress(number(revision)),
        ["compacted", revision] => Message::Compacted(number(revision)),
        ref events => Message::Events(events.iter().map(event).collect()),
    };
    history.split('|').map(message).collect()
}

/// Checks that the last message of each history is the first one that breaks a guarantee, and that it is this one.
fn broken(guarantee: Guarantee, histories: &[&str]) {
    for history in histories {
        let messages = parse(history);
        let found = check_watch(&CHANGES, NEWEST, &messages).expect_err(history);
        assert_eq!((found.guarantee, found.message), (guarantee, messages.len() - 1), "{history}: {found:?}");
    }
}

#[test]
fn correct_watches_are_accepted() {
    for history in [
        "from 1 at 9 | 2a 3a | 5a 5b 6a 8b | progress 9 | progress 9",
        "from 0 at 3 | progress 3 | progress 4 | 5a 5b",
        "from 6 at 2 | 6a | progress 6",
        "from 7 at 2 | progress 7 | 8b",
        "from 3 at 9 | 3a | progress 4 | from 5 at 2 | 5a 5b | from 6 at 9 | 6a",
        "from 2 at 9 | 2a | compacted 5",
        "from 20 at 9",
    ] {
        assert_eq!(check_watch(&CHANGES, NEWEST, &parse(history)), Ok(()), "{history}");
    }
}

#[test]
fn events_must_be_ordered() {
    broken(Ordered, &["from 2 at 9 | 3a 2a", "from 3 at 9 | 3a | 2a", "from 6 at 9 | 6a | from 7 at 2 | 3a"]);
}

#[test]
fn events_must_be_unique() {
    broken(
        Unique,
        &["from 2 at 9 | 2a 2a", "from 2 at 9 | 2a 3a | 2a", "from 2 at 9 | 2a | from 3 at 9 | 2a"],
    );
}

#[test]
fn events_must_be_those_of_the_store_without_a_gap() {
    broken(
        Reliable,
        &[
            "from 2 at 9 | 2a | 5a 5b",
            "from 5 at 9 | 5a 6a",
            "from 5 at 9 | 5b",
            "from 2 at 9 | 2x",
            "from 8 at 9 | 8b | 9b",
        ],
    );
}

#[test]
fn a_revision_must_be_in_one_response() {
    broken(Atomic, &["from 5 at 9 | 5a", "from 2 at 9 | 2a | 3a 5a"]);
}

#[test]
fn a_watcher_must_begin_at_its_start() {
    broken(
        Resumable,
        &[
            "from 2 at 9 | 3a",
            "from 0 at 2 | 6a",
            "from 0 at 3 | 3a",
            "from 6 at 2 | 3a",
            "from 2 at 9 | 2a | from 3 at 1 | 5a 5b",
            "from 5 at 9 | compacted 5",
        ],
    );
}

#[test]
fn progress_must_follow_exactly_the_events_up_to_its_revision() {
    broken(
        Bookmarkable,
        &[
            "from 2 at 9 | 2a | progress 3",
            "from 2 at 9 | 2a 3a | progress 2",
            "from 3 at 9 | 3a | progress 4 | progress 3",
            "from 4 at 9 | progress 4 | 3a",
            "from 9 at 9 | progress 10",
        ],
    );
}

/// The fault that etcd has fixed in pull request 20286.
#[test]
fn progress_must_not_be_below_the_start() {
    broken(
        Bookmarkable,
        &[
            "from 6 at 2 | progress 2",
            "from 5 at 4 | progress 4",
            "from 0 at 4 | progress 3",
            "from 6 at 9 | 6a | from 7 at 3 | progress 3",
        ],
    );
}
