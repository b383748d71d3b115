//! Durations.

use std::time::Duration;

use super::quote;

/// Parses a duration such as `1m30s` like `time.ParseDuration`. The limit is 292 years. Negative durations are
/// rejected, because [`Duration`] has none.
///
/// # Errors
/// The reason, with Go's text.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let error = |reason: &str| format!("time: {reason} duration {}", quote(text.as_bytes()));
    let mut rest = text.strip_prefix(['+', '-']).unwrap_or(text);
    if rest == "0" {
        return Ok(Duration::ZERO);
    }
    let is_number = |letter: char| letter == '.' || letter.is_ascii_digit();
    let mut total = 0;
    loop {
        let (number, after) = rest.split_at(rest.find(|letter| !is_number(letter)).unwrap_or(rest.len()));
        let (unit, after) = after.split_at(after.find(is_number).unwrap_or(after.len()));
        let attos = parse_attos(number).ok_or_else(|| error("invalid"))?;
        let scale = nanos_of(unit).map_err(error)?;
        total += attos / ATTOS * scale + attos % ATTOS * scale / ATTOS;
        if total > i64::MAX as u128 || (total > 0 && text.starts_with('-')) {
            return Err(error("invalid"));
        }
        if after.is_empty() {
            return Ok(Duration::from_nanos(total as u64));
        }
        rest = after;
    }
}

/// Numbers are read with eighteen decimals. This is enough: an hour in nanoseconds has thirteen digits.
const ATTOS: u128 = 10_u128.pow(18);

/// Returns a number of digits and at most one point, multiplied by [`ATTOS`].
fn parse_attos(number: &str) -> Option<u128> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if (whole.is_empty() && fraction.is_empty()) || fraction.contains('.') {
        return None;
    }
    format!("{whole}{fraction:0<18.18}").parse().ok()
}

fn nanos_of(unit: &str) -> Result<u128, &'static str> {
    match unit {
        "ns" => Ok(1),
        "us" | "µs" | "μs" => Ok(1_000),
        "ms" => Ok(1_000_000),
        "s" => Ok(1_000_000_000),
        "m" => Ok(60_000_000_000),
        "h" => Ok(3_600_000_000_000),
        "" => Err("missing unit in"),
        _ => Err("unknown unit in"),
    }
}

/// Formats a duration like Go, such as `1.5ms` or `1m2.5s`.
pub fn duration(time: Duration) -> String {
    const SECOND: u128 = 1_000_000_000;
    let nanos = time.as_nanos();
    match nanos {
        0 => "0s".to_owned(),
        1..1_000 => format!("{nanos}ns"),
        1_000..1_000_000 => format!("{}µs", decimal(nanos, 3)),
        1_000_000..SECOND => format!("{}ms", decimal(nanos, 6)),
        _ => {
            let minutes = nanos / (60 * SECOND);
            let seconds = decimal(nanos % (60 * SECOND), 9);
            match (minutes / 60, minutes % 60) {
                (0, 0) => format!("{seconds}s"),
                (0, minutes) => format!("{minutes}m{seconds}s"),
                (hours, minutes) => format!("{hours}h{minutes}m{seconds}s"),
            }
        }
    }
}

/// Returns `number` divided by ten to the power of `places`, without trailing zeros.
fn decimal(number: u128, places: usize) -> String {
    let unit = 10_u128.pow(places as u32);
    let fraction = format!("{:0places$}", number % unit);
    match fraction.trim_end_matches('0') {
        "" => (number / unit).to_string(),
        fraction => format!("{}.{fraction}", number / unit),
    }
}
