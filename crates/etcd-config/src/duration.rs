//! Durations in Go's syntax: `100ms`, `1h2m3.5s`.

use std::time::Duration;

/// Number of nanoseconds in each unit. If one name begins another, the longer one comes first.
const UNITS: &[(&str, u64)] = &[
    ("ns", 1),
    ("us", 1_000),
    ("µs", 1_000),
    ("μs", 1_000),
    ("ms", 1_000_000),
    ("s", 1_000_000_000),
    ("m", 60_000_000_000),
    ("h", 3_600_000_000_000),
];

/// Parses a duration. Returns `None` if the text is invalid, negative, or longer than 292 years (Go's limit).
pub fn parse(text: &str) -> Option<Duration> {
    let mut rest = text.strip_prefix('+').unwrap_or(text);
    if let Some(unsigned) = text.strip_prefix('-') {
        return Some(unsigned)
            .filter(|text| !text.starts_with(['+', '-']))
            .and_then(parse)
            .filter(Duration::is_zero);
    }
    if rest == "0" {
        return Some(Duration::ZERO);
    }
    if rest.is_empty() {
        return None;
    }
    let mut total = 0_u64;
    while !rest.is_empty() {
        let (nanos, after) = parse_part(rest)?;
        total = total.checked_add(nanos)?;
        rest = after;
    }
    i64::try_from(total).ok()?;
    Some(Duration::from_nanos(total))
}

/// Returns whether a text is a valid duration below zero.
pub(crate) fn is_negative(text: &str) -> bool {
    let unsigned = text.strip_prefix('-').filter(|text| !text.starts_with('+'));
    unsigned.and_then(parse).is_some_and(|duration| !duration.is_zero())
}

/// Parses one number with its unit, and returns the rest of the text.
fn parse_part(text: &str) -> Option<(u64, &str)> {
    let end = text.find(|c: char| c != '.' && !c.is_ascii_digit())?;
    let (number, rest) = text.split_at(end);
    let unit_end = rest.find(|c: char| c == '.' || c.is_ascii_digit()).unwrap_or(rest.len());
    let (unit, rest) = rest.split_at(unit_end);
    let scale = UNITS.iter().find(|(name, _)| *name == unit)?.1;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if (whole.is_empty() && fraction.is_empty()) || fraction.contains('.') {
        return None;
    }
    let whole = if whole.is_empty() { 0 } else { whole.parse::<u64>().ok()? };
    let mut nanos = whole.checked_mul(scale)?;
    let mut step = u128::from(scale);
    let mut part = 0_u128;
    let mut divisor = 1_u128;
    // Eighteen digits are enough: the longest unit, in nanoseconds, has only thirteen digits.
    for digit in fraction.bytes().take(18) {
        part = part * 10 + u128::from(digit - b'0');
        divisor *= 10;
    }
    step = step * part / divisor;
    nanos = nanos.checked_add(u64::try_from(step).ok()?)?;
    Some((nanos, rest))
}

/// Formats a duration like Go: `1m0s`, `100ms`, `1.5s`.
pub fn show(duration: Duration) -> String {
    let nanos = duration.as_nanos();
    let fraction = |value: u128, scale: u128| {
        let whole = value / scale;
        let digits = format!("{:0width$}", value % scale, width = scale.ilog10() as usize);
        let digits = digits.trim_end_matches('0');
        if value.is_multiple_of(scale) { whole.to_string() } else { format!("{whole}.{digits}") }
    };
    match nanos {
        0 => "0s".to_owned(),
        1..1_000 => format!("{nanos}ns"),
        1_000..1_000_000 => format!("{}µs", fraction(nanos, 1_000)),
        1_000_000..1_000_000_000 => format!("{}ms", fraction(nanos, 1_000_000)),
        _ => {
            let minutes = nanos / 60_000_000_000;
            let seconds = fraction(nanos % 60_000_000_000, 1_000_000_000);
            match (minutes / 60, minutes % 60) {
                (0, 0) => format!("{seconds}s"),
                (0, minutes) => format!("{minutes}m{seconds}s"),
                (hours, minutes) => format!("{hours}h{minutes}m{seconds}s"),
            }
        }
    }
}
