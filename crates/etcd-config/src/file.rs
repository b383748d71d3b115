//! The configuration file, in YAML or JSON.
//!
//! # Source
//! etcd `server/embed/config.go`, `configFromFile`. It converts the file to JSON with sorted keys, and Go's
//! `encoding/json` ignores the case of keys.

use std::collections::BTreeMap;

use figment::value::Value;

use crate::flags::{self, FlagSpec, Kind};
use crate::value::{self, BadValue};
use crate::yaml::{self, Node};

/// The content of the file: values by flag, unknown keys, and errors.
#[derive(Debug, Default)]
pub(crate) struct File {
    pub(crate) values: Vec<(&'static FlagSpec, Value)>,
    pub(crate) unknown: Vec<String>,
    pub(crate) errors: Vec<String>,
    /// Probable errors with which etcd starts.
    pub(crate) warnings: Vec<String>,
    /// Invalid words that etcd reports only when it validates the whole configuration.
    pub(crate) late: Vec<(&'static FlagSpec, String)>,
}

/// Parses the text of a file. Mistakes in single values are in the result; an error means that the file is
/// not valid YAML.
pub(crate) fn parse(text: &str) -> Result<File, String> {
    let document = yaml::parse(text)?;
    let mut file = File { warnings: document.warnings, ..File::default() };
    match document.root {
        Node::Null => {}
        Node::Mapping(entries) => file.walk("", entries),
        _ => return Err("it must consist of keys with values".to_owned()),
    }
    Ok(file)
}

/// Decodes a file in UTF-8, or in UTF-16 with a byte order mark, as editors on Windows write it.
pub(crate) fn decode(bytes: Vec<u8>) -> Option<String> {
    let unit = match bytes.first_chunk() {
        Some([0xff, 0xfe]) => u16::from_le_bytes,
        Some([0xfe, 0xff]) => u16::from_be_bytes,
        _ => return String::from_utf8(bytes).ok(),
    };
    let (pairs, []) = bytes.as_chunks() else { return None };
    char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().ok()
}

impl File {
    fn walk(&mut self, prefix: &str, entries: BTreeMap<String, Node>) {
        for (key, node) in entries {
            let path = format!("{prefix}{key}");
            match (find(&path), node) {
                (_, Node::Null) => {}
                _ if key.contains('.') => self.unknown.push(path),
                (Some(flag), node) => self.take(flag, &path, &node),
                (None, Node::Mapping(entries)) if is_group(&path) => self.walk(&format!("{path}."), entries),
                (None, _) if is_group(&path) => self.errors.push(format!("invalid {path}")),
                (None, _) => self.unknown.push(path),
            }
        }
    }

    fn take(&mut self, flag: &'static FlagSpec, path: &str, node: &Node) {
        if let Some(usual) = flag.yaml.filter(|usual| *usual != path && flag.name != path) {
            self.warnings.push(format!("key {path} in the configuration file is read as {usual}"));
        }
        match self.typed(flag, node) {
            Ok(value) => self.values.push((flag, value)),
            Err((BadValue::Unknown, text)) => self.late.push((flag, text)),
            Err((BadValue::Syntax(_), text)) if flag.name == "initial-cluster-state" => {
                self.late.push((flag, text))
            }
            Err((BadValue::Syntax(reason), text)) => {
                let shown = if flag.secret { "***".to_owned() } else { text };
                let shown = etcd_go_syntax::Quoted(&shown).to_string();
                let error = match flag.kind {
                    Kind::Urls => format!("unexpected error setting up {path}: {reason}"),
                    _ => format!("invalid value {shown} for {path}: {reason}"),
                };
                // etcd does not check `v2-deprecation` in a file.
                if flag.is_removed() || flag.name == "v2-deprecation" {
                    self.warnings.push(format!("{error}; it is ignored"));
                } else {
                    self.errors.push(error);
                }
            }
        }
    }

    /// Converts a value from the file. Lists may be YAML lists.
    fn typed(&mut self, flag: &FlagSpec, node: &Node) -> Result<Value, (BadValue, String)> {
        let refuse = |reason: &str| (BadValue::Syntax(reason.to_owned()), String::new());
        let text = match node {
            Node::List(items) if matches!(flag.kind, Kind::List | Kind::Set | Kind::Urls | Kind::Origins) => {
                let texts: Option<Vec<String>> = items.iter().map(|item| as_argument(flag, item)).collect();
                let texts = texts.ok_or_else(|| refuse("a list of texts is needed"))?;
                if matches!(flag.kind, Kind::List | Kind::Set) {
                    return Ok(Value::from(texts));
                }
                texts.join(",")
            }
            Node::List(_) => return Err(refuse("it cannot be a list")),
            _ => as_argument(flag, node).ok_or_else(|| refuse("a single value is needed"))?,
        };
        self.warnings.extend(value::warning(flag, &text));
        let text = if means_default(flag, &text) { flag.default } else { &text };
        value::parse(flag, text).map_err(|error| (error, text.to_owned()))
    }
}

fn find(path: &str) -> Option<&'static FlagSpec> {
    let is_same = |name: &str| name.eq_ignore_ascii_case(path);
    // A nested key is only valid at its own position.
    flags::all()
        .find(|flag| flag.yaml.is_some_and(|key| is_same(key) || !key.contains('.') && is_same(flag.name)))
}

fn is_group(path: &str) -> bool {
    let keys = flags::all().filter_map(|flag| flag.yaml?.split_at_checked(path.len()));
    keys.into_iter().any(|(group, rest)| group.eq_ignore_ascii_case(path) && rest.starts_with('.'))
}

/// Returns whether etcd replaces this value in a file by the default, unlike on the command line.
fn means_default(flag: &FlagSpec, text: &str) -> bool {
    match flag.name {
        "self-signed-cert-validity" => text == "0",
        "cors" | "host-whitelist" => text.is_empty(),
        _ => text.is_empty() && matches!(flag.kind, Kind::Choice(_) | Kind::Choices(_)),
    }
}

/// Returns a scalar in the format of the command line. Numbers are nanoseconds for durations.
fn as_argument(flag: &FlagSpec, node: &Node) -> Option<String> {
    let text = match node {
        Node::Plain(text) => text,
        Node::Text(text) => return Some(text.clone()),
        Node::Null => return Some(flag.default.to_owned()),
        Node::List(_) | Node::Mapping(_) => return None,
    };
    let converted = match flag.kind {
        Kind::Bool => yaml::boolean(text).map(|value| value.to_string()),
        Kind::Uint | Kind::Uint32 | Kind::Int => yaml::integer(text).map(|number| number.to_string()),
        Kind::Duration => yaml::integer(text).map(|number| format!("{number}ns")),
        _ => None,
    };
    Some(converted.unwrap_or_else(|| text.clone()))
}
