//! The language of settings: `<term>-><term>…`, where a term is `[<count>*][<percentage>%]<action>`.

use std::time::Duration;

/// The action of one term.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Action {
    /// Do nothing, and skip the terms after this one.
    Off,
    /// Return an error, with this text if there is one.
    Return(Option<String>),
    Sleep(Duration),
    /// End the process.
    Panic,
    /// Print a line to standard error.
    Print,
}

/// An action, and the condition for it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Term {
    /// The action is done this many times at most.
    pub(crate) count: Option<usize>,
    /// The probability that the term applies, in percent.
    pub(crate) percent: f32,
    pub(crate) action: Action,
}

/// Reads a list of terms. Returns `None` if it contains an error.
pub(crate) fn parse(mut text: &str) -> Option<Vec<Term>> {
    let mut terms = Vec::new();
    loop {
        let (term, rest) = term(text)?;
        terms.push(term);
        if rest.is_empty() {
            return Some(terms);
        }
        text = rest.strip_prefix("->")?;
    }
}

fn term(mut text: &str) -> Option<(Term, &str)> {
    let (mut count, mut percent) = (None::<usize>, 100.0);
    while text.starts_with(|first: char| first.is_ascii_digit()) {
        let end = text.find(|next: char| !next.is_ascii_digit() && next != '.')?;
        let (number, rest) = text.split_at(end);
        if let Some(rest) = rest.strip_prefix('*') {
            let limit = number.parse().ok()?;
            count = Some(count.map_or(limit, |earlier| earlier.min(limit)));
            text = rest;
        } else {
            percent *= number.parse::<f32>().ok()? / 100.0;
            text = rest.strip_prefix('%')?;
        }
    }
    let end = text.find(|next: char| !next.is_ascii_lowercase()).unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    let (value, rest) = value(rest)?;
    let action = match (name, value) {
        ("off", None) => Action::Off,
        ("return", value) => Action::Return(value),
        ("sleep", Some(time)) => Action::Sleep(duration(&time)?),
        ("panic", _) => Action::Panic,
        ("print", None) => Action::Print,
        _ => return None,
    };
    Some((Term { count, percent, action }, rest))
}

/// Reads `("text")`, `(text)`, `()` or nothing. Returns the text, and the rest after it.
fn value(text: &str) -> Option<(Option<String>, &str)> {
    let Some(inside) = text.strip_prefix('(') else { return Some((None, text)) };
    let Some(quoted) = inside.strip_prefix('"') else {
        let (value, rest) = inside.split_once(')')?;
        return Some(((!value.is_empty()).then(|| value.to_owned()), rest));
    };
    let (mut value, mut characters) = (String::new(), quoted.chars());
    loop {
        match characters.next()? {
            '"' => return Some((Some(value), characters.as_str().strip_prefix(')')?)),
            '\\' => value.push(characters.next()?),
            other => value.push(other),
        }
    }
}

/// Reads a duration as Go writes it, such as `1m30s` or `1.5s`; a number alone means milliseconds.
fn duration(text: &str) -> Option<Duration> {
    text.parse().map(Duration::from_millis).or_else(|_| etcd_go_syntax::parse_duration(text)).ok()
}
