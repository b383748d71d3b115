//! Numbers, booleans and sizes.

use super::quote;

/// Parses an integer like `strconv.ParseInt`. If `base` is 0, the prefix determines the base (`0x`, `0o`,
/// `0b`, `0`).
///
/// # Errors
/// The reason, with Go's text.
pub fn parse_int(text: &str, base: u32) -> Result<i64, String> {
    let reason = |what: &str| format!("strconv.ParseInt: parsing {}: {what}", quote(text.as_bytes()));
    let (is_negative, digits) = match text.strip_prefix('-') {
        Some(digits) => (true, digits),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };
    let number = i128::from(magnitude(digits, base).map_err(reason)?);
    i64::try_from(if is_negative { -number } else { number }).map_err(|_| reason(OUT_OF_RANGE))
}

/// Parses an unsigned number like `strconv.ParseUint`.
///
/// # Errors
/// The reason, with Go's text.
pub fn parse_uint(text: &str, base: u32) -> Result<u64, String> {
    magnitude(text, base)
        .map_err(|what| format!("strconv.ParseUint: parsing {}: {what}", quote(text.as_bytes())))
}

const BAD_SYNTAX: &str = "invalid syntax";

/// The end of the error text for a number that is too large.
pub const OUT_OF_RANGE: &str = "value out of range";

fn magnitude(text: &str, base: u32) -> Result<u64, &'static str> {
    let (digits, base) = if base == 0 { detect_base(text)? } else { (text.to_owned(), base) };
    if digits.is_empty() || !digits.chars().all(|digit| digit.is_digit(base)) {
        return Err(BAD_SYNTAX);
    }
    u64::from_str_radix(&digits, base).map_err(|_| OUT_OF_RANGE)
}

/// Removes the prefix and the underscores between digits.
fn detect_base(text: &str) -> Result<(String, u32), &'static str> {
    if text.starts_with('_') || text.ends_with('_') || text.contains("__") {
        return Err(BAD_SYNTAX);
    }
    let plain = text.to_ascii_lowercase().replace('_', "");
    Ok(match plain.as_bytes() {
        [b'0', b'x', ..] => (plain[2..].to_owned(), 16),
        [b'0', b'b', ..] => (plain[2..].to_owned(), 2),
        [b'0', b'o', ..] => (plain[2..].to_owned(), 8),
        [b'0', _, ..] => (plain[1..].to_owned(), 8),
        _ => (plain, 10),
    })
}

/// Parses a boolean like `strconv.ParseBool`.
///
/// # Errors
/// The reason, with Go's text.
pub fn parse_bool(text: &str) -> Result<bool, String> {
    match text {
        "1" | "t" | "T" | "TRUE" | "true" | "True" => Ok(true),
        "0" | "f" | "F" | "FALSE" | "false" | "False" => Ok(false),
        _ => Err(format!("strconv.ParseBool: parsing {}: {BAD_SYNTAX}", quote(text.as_bytes()))),
    }
}

/// Formats a size in powers of 1000 with at most two digits, such as `20 kB` or `2.1 GB`.
pub fn size(bytes: u64) -> String {
    const UNITS: [&str; 7] = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];
    if bytes < 10 {
        return format!("{bytes} B");
    }
    let power = bytes.ilog(1000);
    let tenths = (bytes as f64 / 1000_f64.powi(power as i32) * 10.0 + 0.5).floor();
    let decimals = usize::from(tenths < 100.0);
    format!("{:.decimals$} {}", tenths / 10.0, UNITS[power as usize])
}
