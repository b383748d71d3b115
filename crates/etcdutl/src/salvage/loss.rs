//! One thing that a salvaged backup lacks.

use serde::Serialize;

/// The consequence of a loss of unknown changes.
pub(super) const ALL_MAY_BE_OLDER: &str =
    "any key, lease, user or role may be older, and so may the setting of authentication";

/// A line in the list of losses.
#[derive(Debug, Serialize)]
pub(crate) struct Loss {
    /// `row`, `key`, `unknownKeys`, `history`, `entry`, `log`, `v2` or `auth`. The README of this program describes them.
    kind: &'static str,
    /// The keys that are known to be affected. Bytes that are not UTF-8 are replaced.
    keys: Vec<String>,
    pub(crate) text: String,
}

impl Loss {
    pub(super) const fn new(kind: &'static str, text: String) -> Self {
        Self { kind, keys: Vec::new(), text }
    }

    pub(super) fn of_keys<'a>(self, keys: impl IntoIterator<Item = &'a [u8]>) -> Self {
        Self { keys: keys.into_iter().map(|key| String::from_utf8_lossy(key).into_owned()).collect(), ..self }
    }
}
