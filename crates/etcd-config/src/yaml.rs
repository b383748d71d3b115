//! Reads YAML like Go's etcd.
//!
//! Only the first document counts. A repeated key has its last value. `<<` inserts the keys of other mappings at its
//! position. Numbers and booleans have the forms of YAML 1.1. A scalar keeps its text, so that the type of its setting
//! decides whether `off` is a word or a boolean.
//!
//! # Source
//! go-yaml v2 `decode.go` and `resolve.go`, which `sigs.k8s.io/yaml` uses.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use granit_parser::{Event, Parser, ScalarStyle, ScanError, StrInput, Tag};

/// The maximum depth of nested lists and mappings.
const MAX_DEPTH: usize = 64;

/// The maximum size of all copies for anchors and aliases, in values and bytes.
const MAX_COPIED: usize = 2 << 20;

/// The maximum number of comments without a space before them. The file is parsed again for each.
const MAX_JOINED_COMMENTS: usize = 100;

/// A value of the document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Node {
    Null,
    /// A scalar without quotes. It can be a number or a boolean.
    Plain(String),
    Text(String),
    List(Vec<Self>),
    Mapping(BTreeMap<String, Self>),
}

/// The first document of a file.
#[derive(Debug)]
pub(crate) struct Document {
    pub(crate) root: Node,
    /// Texts about probable errors. They contain no values, which could be secrets.
    pub(crate) warnings: Vec<String>,
}

enum ParseError {
    Syntax(ScanError),
    Content(&'static str),
}

/// Parses the text of a file.
///
/// # Errors
/// If the first document is not YAML, or exceeds a limit.
pub(crate) fn parse(text: &str) -> Result<Document, String> {
    let mut text = text.trim_start_matches('\u{feff}').to_owned();
    for _ in 0..=MAX_JOINED_COMMENTS {
        let error = match Reader::new(&text).document() {
            Ok(document) => return Ok(document),
            Err(ParseError::Content(reason)) => return Err(reason.to_owned()),
            Err(ParseError::Syntax(error)) => error,
        };
        // Go accepts `'a'# comment`. YAML 1.2 requires a space there.
        match text.char_indices().nth(error.marker().index()) {
            Some((at, '#')) if !text[..at].ends_with(' ') => text.insert(at, ' '),
            _ => return Err(error.to_string()),
        }
    }
    Err("too many comments have no space before them".to_owned())
}

/// Returns the value of a boolean without quotes.
pub(crate) fn boolean(text: &str) -> Option<bool> {
    match text {
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" | "true" | "True" | "TRUE" => Some(true),
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" | "false" | "False" | "FALSE" => Some(false),
        _ => None,
    }
}

/// Returns the value of a whole number without quotes, such as `010`, `1_000` or `8e+09`.
pub(crate) fn integer(text: &str) -> Option<i128> {
    let digits = text.replace('_', "");
    let whole =
        || digits.parse::<f64>().ok().filter(|number| number.fract() == 0.0).map(|number| number as i128);
    let exact = etcd_go_syntax::parse_int(&digits, 0).ok().map(i128::from).or_else(|| digits.parse().ok());
    exact.or_else(whole).filter(|_| !text.starts_with('_'))
}

struct Reader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    anchors: BTreeMap<usize, Node>,
    copied: usize,
    /// The line of the last event.
    line: usize,
    warnings: Vec<String>,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str) -> Self {
        let parser = Parser::new_from_str(text);
        Self { parser, anchors: BTreeMap::new(), copied: 0, line: 0, warnings: Vec::new() }
    }

    fn document(mut self) -> Result<Document, ParseError> {
        let root = self.node(0)?.unwrap_or(Node::Null);
        let has_content = |event: Result<(Event<'_>, _), ScanError>| match event {
            Ok((Event::Scalar(text, ..), _)) => !matches!(&*text, "" | "~"),
            Ok(_) => false,
            Err(_) => true,
        };
        if self.parser.any(has_content) {
            self.warnings
                .push("the configuration file has text after its first document; it is ignored".to_owned());
        }
        Ok(Document { root, warnings: self.warnings })
    }

    /// Reads the next value. Returns `None` at the end of a list, a mapping or the file.
    fn node(&mut self, depth: usize) -> Result<Option<Node>, ParseError> {
        check_depth(depth)?;
        let (node, anchor) = loop {
            let Some((event, span)) = self.parser.next().transpose().map_err(ParseError::Syntax)? else {
                return Ok(None);
            };
            self.line = span.start.line();
            match event {
                Event::Scalar(text, style, anchor, tag) => {
                    break (scalar(&text, style, tag.as_deref())?, anchor);
                }
                Event::SequenceStart(_, anchor, _) => break (self.list(depth + 1)?, anchor),
                Event::MappingStart(_, anchor, _) => break (self.mapping(depth + 1)?, anchor),
                Event::Alias(anchor) => {
                    let node =
                        self.anchors.get(&anchor).ok_or(ParseError::Content("an anchor contains itself"))?;
                    return copy(node, depth, &mut self.copied).map(Some);
                }
                Event::SequenceEnd | Event::MappingEnd | Event::StreamEnd => return Ok(None),
                _ => {}
            }
        };
        if anchor != 0 {
            self.anchors.insert(anchor, copy(&node, depth, &mut self.copied)?);
        }
        Ok(Some(node))
    }

    fn list(&mut self, depth: usize) -> Result<Node, ParseError> {
        std::iter::from_fn(|| self.node(depth).transpose()).collect::<Result<_, _>>().map(Node::List)
    }

    fn mapping(&mut self, depth: usize) -> Result<Node, ParseError> {
        let mut entries = BTreeMap::new();
        let mut lines = BTreeMap::new();
        while let Some(key) = self.node(depth)? {
            let line = self.line;
            let value = self.node(depth)?.unwrap_or(Node::Null);
            match key {
                Node::Plain(key) if key == "<<" => merge(value, &mut entries)?,
                Node::Plain(key) | Node::Text(key) => {
                    if let Some(earlier) = lines.insert(key.clone(), line) {
                        self.warnings.push(format!(
                            "key {key} is in lines {earlier} and {line} of the configuration file; the last one counts"
                        ));
                    }
                    entries.insert(key, value);
                }
                _ => return Err(ParseError::Content("a key must be a text")),
            }
        }
        Ok(Node::Mapping(entries))
    }
}

fn scalar(text: &str, style: ScalarStyle, tag: Option<&Tag>) -> Result<Node, ParseError> {
    let is_plain = match tag.and_then(|tag| tag.suffix_in_namespace("tag:yaml.org,2002:")).as_deref() {
        Some("binary") => {
            let bytes = STANDARD.decode(text.replace('\n', "")).ok();
            let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
            return text
                .map(Node::Text)
                .ok_or(ParseError::Content("a !!binary value is not a text in base64"));
        }
        Some("int" | "float" | "bool" | "null" | "merge") => true,
        _ => tag.is_none() && style == ScalarStyle::Plain,
    };
    Ok(match text {
        _ if !is_plain => Node::Text(text.to_owned()),
        "" | "~" | "null" | "Null" | "NULL" => Node::Null,
        _ => Node::Plain(text.to_owned()),
    })
}

/// Inserts the keys of a mapping, or of a list of mappings in which the first one has priority.
fn merge(value: Node, entries: &mut BTreeMap<String, Node>) -> Result<(), ParseError> {
    match value {
        Node::Mapping(more) => entries.extend(more),
        Node::List(items) => items.into_iter().rev().try_for_each(|item| merge(item, entries))?,
        _ => return Err(ParseError::Content("<< needs a mapping or a list of mappings")),
    }
    Ok(())
}

fn copy(node: &Node, depth: usize, copied: &mut usize) -> Result<Node, ParseError> {
    count(node, depth, copied).map(|()| node.clone())
}

/// Adds the size of a value to `copied`. Aliases of aliases could otherwise fill the memory.
fn count(node: &Node, depth: usize, copied: &mut usize) -> Result<(), ParseError> {
    check_depth(depth)?;
    *copied += 1;
    match node {
        Node::Null => {}
        Node::Plain(text) | Node::Text(text) => *copied += text.len(),
        Node::List(items) => items.iter().try_for_each(|item| count(item, depth + 1, copied))?,
        Node::Mapping(entries) => {
            *copied += entries.keys().map(String::len).sum::<usize>();
            entries.values().try_for_each(|value| count(value, depth + 1, copied))?;
        }
    }
    if *copied > MAX_COPIED { Err(ParseError::Content("its aliases are too large")) } else { Ok(()) }
}

fn check_depth(depth: usize) -> Result<(), ParseError> {
    if depth > MAX_DEPTH { Err(ParseError::Content("its values are nested too deeply")) } else { Ok(()) }
}
