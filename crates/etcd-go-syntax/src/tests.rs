use std::time::Duration;

use super::*;

#[test]
fn integers() {
    for (text, base, expected) in [
        ("12", 10, Ok(12)),
        ("-7", 0, Ok(-7)),
        ("0x10", 0, Ok(16)),
        ("0b101", 0, Ok(5)),
        ("010", 0, Ok(8)),
        ("1_000", 0, Ok(1000)),
        ("7b", 16, Ok(0x7b)),
        ("0x7b", 16, Err("invalid syntax")),
        ("", 10, Err("invalid syntax")),
        ("x", 10, Err("invalid syntax")),
        ("1__0", 0, Err("invalid syntax")),
        ("9223372036854775808", 10, Err("value out of range")),
        ("-9223372036854775808", 10, Ok(i64::MIN)),
    ] {
        let expected = expected.map_err(|reason| format!("strconv.ParseInt: parsing {text:?}: {reason}"));
        assert_eq!(parse_int(text, base), expected);
    }
    assert_eq!(parse_uint("zz", 16).unwrap_err(), r#"strconv.ParseUint: parsing "zz": invalid syntax"#);
}

#[test]
fn durations_are_read() {
    for (text, nanos) in [
        ("0", 0),
        ("5s", 5_000_000_000),
        ("1m30s", 90_000_000_000),
        ("1.5ms", 1_500_000),
        ("10us", 10_000),
        ("1h", 3_600_000_000_000),
    ] {
        assert_eq!(parse_duration(text), Ok(Duration::from_nanos(nanos)), "{text}");
    }
    for (text, reason) in [
        ("5", r#"time: missing unit in duration "5""#),
        ("5x", r#"time: unknown unit in duration "5x""#),
        ("-5s", r#"time: invalid duration "-5s""#),
        ("", r#"time: invalid duration """#),
    ] {
        assert_eq!(parse_duration(text).unwrap_err(), reason);
    }
}

#[test]
fn durations_are_printed() {
    for (nanos, expected) in [
        (0, "0s"),
        (999, "999ns"),
        (1_500, "1.5µs"),
        (2_123_456, "2.123456ms"),
        (1_000_000_000, "1s"),
        (62_500_000_000, "1m2.5s"),
        (3_600_000_000_000, "1h0m0s"),
        (1_500_000_000, "1.5s"),
        (61_000_000_000, "1m1s"),
        (7_384_250_000_000, "2h3m4.25s"),
    ] {
        assert_eq!(duration(Duration::from_nanos(nanos)), expected);
    }
}

#[test]
fn durations_are_exact_and_limited() {
    let check = |text: &str, nanos: Option<u64>| {
        assert_eq!(
            parse_duration(text).ok().map(|duration| duration.as_nanos()),
            nanos.map(u128::from),
            "{text}"
        );
    };
    check("0", Some(0));
    check("100ms", Some(100_000_000));
    check("1h2m3s", Some(3_723_000_000_000));
    check("1.5s", Some(1_500_000_000));
    check(".5s", Some(500_000_000));
    check("1.s", Some(1_000_000_000));
    check("+2us", Some(2000));
    check("3µs4ns", Some(3004));
    check("0.333333333333333333333h", Some(1_199_999_999_999));
    check("9223372036854775807ns", Some(9_223_372_036_854_775_807));
    for bad in [
        "",
        "5",
        "s",
        ".",
        ".s",
        "1..2s",
        "1 s",
        "1S",
        "1d",
        "9223372036854775808ns",
        "99999999999h",
        "1sx",
        "-",
        "+",
    ] {
        check(bad, None);
    }
    for text in ["0s", "1ns", "1.5µs", "100ms", "1.001s", "1m0s", "2h0m0s", "1h2m3.5s"] {
        assert_eq!(duration(parse_duration(text).unwrap()), text);
    }
}

#[test]
fn lists_are_quoted() {
    assert_eq!(QuotedList(&["a".into(), "b\n".into()]).to_string(), r#"["a" "b\n"]"#);
}

#[test]
fn sizes() {
    for (bytes, expected) in [
        (0, "0 B"),
        (9, "9 B"),
        (20, "20 B"),
        (999, "999 B"),
        (1000, "1.0 kB"),
        (20_480, "20 kB"),
        (2_147_483_648, "2.1 GB"),
        (9_999, "10 kB"),
        (999_999, "1000 kB"),
    ] {
        assert_eq!(size(bytes), expected, "{bytes}");
    }
}

#[test]
fn quoted_texts_are_unquoted_again() {
    for (plain, quoted) in [
        (&b"plain"[..], r#""plain""#),
        (b"a\"b\\c\n\t\x00\x7f", r#""a\"b\\c\n\t\x00\x7f""#),
        (b"\xff\xfe", r#""\xff\xfe""#),
        ("ä\u{200b}\u{e0001}".as_bytes(), r#""ä\u200b\U000e0001""#),
    ] {
        assert_eq!(quote(plain), quoted);
        assert_eq!(unquote(quoted.as_bytes()), Some((plain.to_vec(), &b""[..])), "{quoted}");
    }
    assert_eq!(unquote(br#""a" rest"#), Some((b"a".to_vec(), &b" rest"[..])));
    assert_eq!(unquote(br#""\101""#), Some((b"A".to_vec(), &b""[..])));
    for bad in [r#""open"#, "plain", r#""\q""#, r#""\x4""#, "\"a\nb\""] {
        assert_eq!(unquote(bad.as_bytes()), None, "{bad}");
    }
}
