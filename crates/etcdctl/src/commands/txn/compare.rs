//! Conditions such as `mod("key") > "0"`.

use bytes::Bytes;
use etcd_cli::{Failure, go};
use etcd_proto::etcdserverpb::Compare;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};

use super::invalid;

/// Parses a condition.
pub(super) fn parse(line: &[u8]) -> Result<Compare, Failure> {
    let shown = String::from_utf8_lossy(line);
    let Some(open) = line.iter().position(|byte| *byte == b'(') else {
        return Err(invalid(format!("malformed comparison: {shown}")));
    };
    let target = String::from_utf8_lossy(&line[..open]);
    let scanned = Scanned::of(&line[open + 1..]);
    let Scanned { key, operator, value } = &scanned;
    let Some(value) = value else {
        return Err(invalid(format!(
            "malformed comparison: {shown}; got {target}({}) {operator} \"\"",
            go::quote(key.as_deref().unwrap_or_default())
        )));
    };
    let result = match operator.as_str() {
        "=" => CompareResult::Equal,
        "!=" => CompareResult::NotEqual,
        ">" => CompareResult::Greater,
        "<" => CompareResult::Less,
        _ => return Err(invalid(format!("malformed comparison: {shown} (unknown operator {operator})"))),
    };
    let (target, target_union) = operand(&target, value, &shown)?;
    Ok(Compare {
        result: result as i32,
        target: target as i32,
        key: scanned.key.unwrap_or_default(),
        range_end: Bytes::new(),
        target_union: Some(target_union),
    })
}

/// Parses the value for the target with this name. `shown` is the whole condition, for errors.
pub(super) fn operand(
    target: &str,
    value: &Bytes,
    shown: &str,
) -> Result<(CompareTarget, TargetUnion), Failure> {
    let number = |base| {
        let text = String::from_utf8_lossy(value);
        go::parse_int(&text, base).map_err(|_| invalid(format!("invalid txn compare request: {shown}")))
    };
    Ok(match target {
        "ver" | "version" => (CompareTarget::Version, TargetUnion::Version(number(10)?)),
        "c" | "create" => (CompareTarget::Create, TargetUnion::CreateRevision(number(10)?)),
        "m" | "mod" => (CompareTarget::Mod, TargetUnion::ModRevision(number(10)?)),
        "val" | "value" => (CompareTarget::Value, TargetUnion::Value(value.clone())),
        // Lease ids are always hexadecimal.
        "lease" => (CompareTarget::Lease, TargetUnion::Lease(number(16)?)),
        _ => return Err(invalid(format!("malformed comparison: {shown} (unknown target {target})"))),
    })
}

/// The parts after the bracket that could be parsed: `"key") operator "value"`.
#[derive(Default)]
struct Scanned {
    key: Option<Bytes>,
    operator: String,
    value: Option<Bytes>,
}

impl Scanned {
    fn of(text: &[u8]) -> Self {
        let Some((key, rest)) = go::unquote(text.trim_ascii_start()) else { return Self::default() };
        let mut scanned = Self { key: Some(key.into()), ..Self::default() };
        let Some(rest) = rest.strip_prefix(b")") else { return scanned };
        let rest = rest.trim_ascii_start();
        let end = rest.iter().position(u8::is_ascii_whitespace).unwrap_or(rest.len());
        scanned.operator = String::from_utf8_lossy(&rest[..end]).into_owned();
        scanned.value = go::unquote(rest[end..].trim_ascii_start()).map(|(value, _)| value.into());
        scanned
    }
}
