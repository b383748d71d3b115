//! Parses the value of a flag, with the messages of Go's flag package.

use std::time::Duration;

use etcd_go_syntax::{OUT_OF_RANGE, Quoted, parse_bool, parse_int, parse_uint};
use etcd_membership::Urls;
use figment::value::Value;

use crate::duration;
use crate::flags::{FlagSpec, Kind};

/// The reason why a text is not a valid value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum BadValue {
    /// The flag does not accept the text.
    Syntax(String),
    /// The word is unknown. etcd reports this only when it validates the whole configuration.
    Unknown,
}

/// Parses `text` as a value of `flag`.
pub(crate) fn parse(flag: &FlagSpec, text: &str) -> Result<Value, BadValue> {
    let syntax = |reason: &str| BadValue::Syntax(reason.to_owned());
    Ok(match flag.kind {
        Kind::Bool => Value::from(parse_bool(text).map_err(flag_error)?),
        Kind::Uint => Value::from(parse_uint(text, 0).map_err(flag_error)?),
        Kind::Uint32 => {
            let number = parse_uint(text, 0).map_err(flag_error)?;
            Value::from(u32::try_from(number).map_err(|_| syntax(OUT_OF_RANGE))?)
        }
        Kind::Int => Value::from(parse_int(text, 0).map_err(flag_error)?),
        Kind::Duration => {
            let value =
                if duration::is_negative(text) { Some(Duration::ZERO) } else { duration::parse(text) };
            let value = value.ok_or_else(|| syntax("parse error"))?;
            Value::from(u64::try_from(value.as_nanos()).map_err(|_| syntax(OUT_OF_RANGE))?)
        }
        Kind::Text => Value::from(text),
        Kind::Ignored => Value::from(""),
        // As in etcd, an empty list means the default.
        Kind::Urls => parse_urls(if text.is_empty() { flag.default } else { text })?,
        Kind::Origins if text == "*" => Value::from(vec!["*"]),
        Kind::Origins => parse_urls(text)?,
        Kind::List => Value::from(words(text)),
        Kind::Set => {
            let mut words = words(text);
            words.sort_unstable();
            words.dedup();
            Value::from(words)
        }
        Kind::Choice(choices) if choices.contains(&text) => Value::from(text),
        Kind::Choice(_) => return Err(syntax("invalid value")),
        Kind::Choices(choices) => match text.split(',').find(|word| !choices.contains(word)) {
            Some(word) => return Err(syntax(&format!("invalid value {}", Quoted(word)))),
            None => Value::from(text),
        },
        // zap accepts any case, and uses its default for an empty word.
        Kind::Checked(_) if text.is_empty() && matches!(flag.name, "log-level" | "log-format") => {
            Value::from(flag.default)
        }
        Kind::Checked(levels) if flag.name == "log-level" => {
            let level = text.to_ascii_lowercase();
            if !levels.contains(&level.as_str()) {
                return Err(BadValue::Unknown);
            }
            Value::from(level)
        }
        Kind::Checked(known) if known.is_empty() || known.contains(&text) => Value::from(text),
        Kind::Checked(_) => return Err(BadValue::Unknown),
    })
}

/// Returns a warning if a valid text is probably an error.
pub(crate) fn warning(flag: &FlagSpec, text: &str) -> Option<String> {
    (flag.kind == Kind::Duration && duration::is_negative(text))
        .then(|| format!("--{} is negative; 0 is used", flag.name))
}

fn words(text: &str) -> Vec<&str> {
    if text.is_empty() { Vec::new() } else { text.split(',').collect() }
}

fn parse_urls(text: &str) -> Result<Value, BadValue> {
    if text.is_empty() {
        return Ok(Value::from(Vec::<String>::new()));
    }
    let urls: Urls =
        text.parse().map_err(|error: etcd_membership::UrlError| BadValue::Syntax(error.to_string()))?;
    Ok(Value::from(urls.unique().to_strings()))
}

/// Converts an error of `strconv` to the shorter one of Go's flag package.
fn flag_error(reason: String) -> BadValue {
    BadValue::Syntax(if reason.ends_with(OUT_OF_RANGE) { OUT_OF_RANGE } else { "parse error" }.to_owned())
}
