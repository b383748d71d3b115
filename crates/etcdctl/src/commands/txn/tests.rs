use bytes::Bytes;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::{DeleteRangeRequest, PutRequest, RangeRequest};

use super::words::Unclosed;
use super::*;

#[test]
fn lines_are_split_into_words() {
    for (line, expected) in [
        (r#"put key "a \"b\"\n""#, vec!["put", "key", "a \"b\"\n"]),
        (r"put 'a b' c\d", vec!["put", "a b", r"c\d"]),
        ("  get   a  ", vec!["get", "a"]),
        (r#"watch a"b c"#, vec!["watch", "a\"b", "c"]),
        ("", vec![]),
    ] {
        let expected: Vec<Bytes> = expected.into_iter().map(Bytes::from).collect();
        assert_eq!(words(line.as_bytes()), Ok(expected), "{line}");
    }
    for line in [r#"put "a"#, "put 'a", r#"put "\q""#] {
        assert_eq!(words(line.as_bytes()), Err(Unclosed), "{line}");
    }
}

#[test]
fn lease_ids_are_hexadecimal() {
    let parsed = compare::operand("lease", &"7b".into(), "").unwrap();
    assert_eq!(parsed, (CompareTarget::Lease, TargetUnion::Lease(0x7b)));
}

#[test]
fn valid_conditions() {
    for (line, result, target, union) in [
        (r#"mod("k") > "0""#, CompareResult::Greater, CompareTarget::Mod, TargetUnion::ModRevision(0)),
        (r#"c("k") = "7""#, CompareResult::Equal, CompareTarget::Create, TargetUnion::CreateRevision(7)),
        (r#"version("k") < "3""#, CompareResult::Less, CompareTarget::Version, TargetUnion::Version(3)),
        (
            r#"val("k") != "a b""#,
            CompareResult::NotEqual,
            CompareTarget::Value,
            TargetUnion::Value("a b".into()),
        ),
    ] {
        let compare = compare::parse(line.as_bytes()).unwrap();
        assert_eq!((compare.result, compare.target), (result as i32, target as i32), "{line}");
        assert_eq!((compare.key, compare.target_union), (Bytes::from("k"), Some(union)), "{line}");
    }
}

#[test]
fn invalid_conditions() {
    for (line, text) in [
        ("wrong", "malformed comparison: wrong"),
        (r#"mod("k")>"0""#, r#"malformed comparison: mod("k")>"0"; got mod("k") >"0" """#),
        (r#"mod(k) > "0""#, r#"malformed comparison: mod(k) > "0"; got mod("")  """#),
        (r#"mod("k") > "x""#, r#"invalid txn compare request: mod("k") > "x""#),
        (r#"size("k") > "1""#, r#"malformed comparison: size("k") > "1" (unknown target size)"#),
        (r#"mod("k") == "1""#, r#"malformed comparison: mod("k") == "1" (unknown operator ==)"#),
    ] {
        assert_eq!(compare::parse(line.as_bytes()).unwrap_err(), Failure::new(Code::InvalidInput, text));
    }
}

#[test]
fn requests() {
    let put = PutRequest { key: "k".into(), value: "-1".into(), prev_kv: true, ..PutRequest::default() };
    let get = RangeRequest { key: "a".into(), range_end: "b".into(), ..RangeRequest::default() };
    let del = DeleteRangeRequest { key: "\0".into(), range_end: "\0".into(), prev_kv: false };
    for (line, expected) in [
        ("put --prev-kv k -- -1", Request::RequestPut(put)),
        ("get a --prefix=true", Request::RequestRange(get)),
        ("del '' --from-key", Request::RequestDeleteRange(del)),
    ] {
        assert_eq!(request(line.as_bytes()), Ok(RequestOp { request: Some(expected) }), "{line}");
    }
    for (line, code, text) in [
        ("get", Code::InvalidInput, "invalid txn compare request: get"),
        ("member list", Code::InvalidInput, "invalid txn request: member list"),
        ("get k --wrong", Code::InvalidInput, "invalid txn request: get k --wrong"),
        ("put k", Code::BadArguments, "put command needs 1 argument and input from stdin or 2 arguments"),
    ] {
        assert_eq!(request(line.as_bytes()), Err(Failure::new(code, text)));
    }
}

#[test]
fn a_part_ends_with_an_empty_line() {
    let mut input = &b"get a\n get b \n\nget c"[..];
    assert_eq!(part(&mut input, request).unwrap().len(), 2);
    assert_eq!(part(&mut input, request).unwrap_err(), Failure::new(Code::InvalidInput, "EOF"));
}
