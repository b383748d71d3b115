//! Tests of all replies in all formats. The expected texts are those of Go's etcdctl 3.7.

use etcd_proto::authpb::Permission;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::*;
use etcd_proto::mvccpb::{Event, KeyValue};

use super::*;

const HEADER: Option<ResponseHeader> =
    Some(ResponseHeader { cluster_id: 0xc1, member_id: 0xa1, revision: 7, raft_term: 2 });

/// The output of `fields` for the header.
const FIELDS: &str = "\"ClusterID\" : 193\n\"MemberID\" : 161\n\"Revision\" : 7\n\"RaftTerm\" : 2\n";

fn kv(key: &str, value: &str) -> KeyValue {
    let (key, value) = (key.to_owned().into(), value.to_owned().into());
    KeyValue { key, value, create_revision: 2, mod_revision: 7, version: 3, lease: 123 }
}

fn shown(reply: &Reply, format: Format, hex: bool) -> String {
    let page = Printer { format, hex }.print(reply).unwrap();
    String::from_utf8(page).unwrap()
}

fn check(reply: &Reply, simple: &str, fields: Option<&str>, json: &str) {
    assert_eq!(shown(reply, Format::Simple, false), simple);
    assert_eq!(shown(reply, Format::Json, false), format!("{json}\n"));
    let refused = Failure::new(Code::BadFeature, "fields not supported as output format");
    let got = Printer { format: Format::Fields, hex: false }.print(reply);
    assert_eq!(got.map(|page| String::from_utf8(page).unwrap()), fields.map(str::to_owned).ok_or(refused));
}

#[test]
fn keys() {
    let response = RangeResponse { header: HEADER, kvs: vec![kv("a", "<1>")], more: true, count: 2 };
    let reply = Reply::Range { response: response.clone(), values_only: false };
    let pair = "\"Key\" : \"a\"\n\"CreateRevision\" : 2\n\"ModRevision\" : 7\n\"Version\" : 3\n\"Value\" : \"<1>\"\n\
                \"Lease\" : 123\n";
    check(
        &reply,
        "a\n<1>\n",
        Some(&format!("{FIELDS}{pair}\"More\" : true\n\"Count\" : 2\n")),
        r#"{"header":{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2},"kvs":[{"key":"YQ==","create_revision":2,"mod_revision":7,"version":3,"value":"PDE+","lease":123}],"more":true,"count":2}"#,
    );
    assert_eq!(shown(&reply, Format::Simple, true), "\\x61\n\\x3c\\x31\\x3e\n");
    assert_eq!(shown(&Reply::Range { response, values_only: true }, Format::Simple, false), "<1>\n");
}

#[test]
fn writes() {
    let put = PutResponse { header: HEADER, prev_kv: Some(kv("a", "1")) };
    assert_eq!(shown(&Reply::Put(put), Format::Simple, false), "OK\na\n1\n");
    let delete = DeleteRangeResponse { header: HEADER, deleted: 1, prev_kvs: vec![kv("a", "1")] };
    assert_eq!(shown(&Reply::Delete(delete), Format::Simple, false), "1\na\n1\n");

    let put = Response::ResponsePut(PutResponse { header: Some(ResponseHeader::default()), prev_kv: None });
    let responses = vec![ResponseOp { response: Some(put) }];
    check(
        &Reply::Txn(TxnResponse { header: HEADER, succeeded: true, responses }),
        "SUCCESS\n\nOK\n",
        Some(&format!(
            "{FIELDS}\"Succeeded\" : true\n\"ClusterID\" : 0\n\"MemberID\" : 0\n\"RaftTerm\" : 0\n"
        )),
        r#"{"header":{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2},"succeeded":true,"responses":[{"Response":{"response_put":{"header":{}}}}]}"#,
    );
}

#[test]
fn changes() {
    let event = Event { r#type: 1, kv: Some(kv("a", "")), prev_kv: Some(kv("a", "1")) };
    let reply =
        Reply::Watch(WatchResponse { header: HEADER, events: vec![event], ..WatchResponse::default() });
    assert_eq!(shown(&reply, Format::Simple, false), "DELETE\na\n1\na\n\n");
    assert_eq!(
        shown(&reply, Format::Json, false),
        r#"{"Header":{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2},"Events":[{"type":1,"kv":{"key":"YQ==","create_revision":2,"mod_revision":7,"version":3,"lease":123},"prev_kv":{"key":"YQ==","create_revision":2,"mod_revision":7,"version":3,"value":"MQ==","lease":123}}],"CompactRevision":0,"Canceled":false,"Created":false,"CancelReason":""}"#
            .to_owned()
            + "\n"
    );
    let reply = Reply::Watch(WatchResponse { header: HEADER, ..WatchResponse::default() });
    assert!(shown(&reply, Format::Json, false).contains(r#""Events":null,"#));
}

#[test]
fn leases() {
    check(
        &Reply::LeaseGranted(LeaseGrantResponse { header: HEADER, id: 0x7b, ttl: 60, error: String::new() }),
        "lease 000000000000007b granted with TTL(60s)\n",
        Some(&format!("{FIELDS}\"ID\" : 123\n\"TTL\" : 60\n")),
        r#"{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2,"ID":123,"TTL":60,"Error":""}"#,
    );
    let response = LeaseTimeToLiveResponse {
        header: HEADER,
        id: 0x7b,
        ttl: 9,
        granted_ttl: 60,
        keys: vec!["a".into(), "b".into()],
    };
    check(
        &Reply::LeaseTimeToLive { response: response.clone(), with_keys: true },
        "lease 000000000000007b granted with TTL(60s), remaining(9s), attached keys([a b])\n",
        Some(&format!(
            "{FIELDS}\"ID\" : 123\n\"TTL\" : 9\n\"GrantedTTL\" : 60\n\"Key\" : \"a\"\n\"Key\" : \"b\"\n"
        )),
        r#"{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2,"id":123,"ttl":9,"granted-ttl":60,"keys":["YQ==","Yg=="]}"#,
    );
    let gone = LeaseTimeToLiveResponse { ttl: -1, granted_ttl: 0, keys: Vec::new(), ..response };
    let reply = Reply::LeaseTimeToLive { response: gone, with_keys: false };
    assert_eq!(shown(&reply, Format::Simple, false), "lease 000000000000007b already expired\n");
    check(
        &Reply::Leases(LeaseLeasesResponse { header: HEADER, leases: Vec::new() }),
        "found 0 leases\n",
        Some(FIELDS),
        r#"{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2,"leases":[]}"#,
    );
}

#[test]
fn members() {
    let member = Member {
        id: 0xa1,
        name: "infra0".into(),
        peer_ur_ls: vec!["http://a:1".into(), "http://b:1".into()],
        client_ur_ls: vec!["http://a:2".into()],
        is_learner: false,
    };
    let new = Member { id: 0xb2, is_learner: true, ..Member::default() };
    let reply = Reply::Members(MemberListResponse { header: HEADER, members: vec![member, new.clone()] });
    assert_eq!(
        shown(&reply, Format::Simple, false),
        "a1, started, infra0, http://a:1,http://b:1, http://a:2, false\nb2, unstarted, , , , true\n"
    );
    assert_eq!(
        shown(&reply, Format::Json, true),
        r#"{"header":{"cluster_id":"c1","member_id":"a1","revision":7,"raft_term":2},"members":[{"ID":"a1","name":"infra0","peerURLs":["http://a:1","http://b:1"],"clientURLs":["http://a:2"]},{"ID":"b2","isLearner":true}]}"#
            .to_owned()
            + "\n"
    );
    assert_eq!(
        shown(&reply, Format::Table, false),
        "\
┌────┬───────────┬────────┬───────────────────────┬──────────────┬────────────┐
│ ID │  STATUS   │  NAME  │      PEER ADDRS       │ CLIENT ADDRS │ IS LEARNER │
├────┼───────────┼────────┼───────────────────────┼──────────────┼────────────┤
│ a1 │   started │ infra0 │ http://a:1,http://b:1 │   http://a:2 │      false │
│ b2 │ unstarted │        │                       │              │       true │
└────┴───────────┴────────┴───────────────────────┴──────────────┴────────────┘
"
    );
    check(
        &Reply::MemberAdded(MemberAddResponse { header: HEADER, member: Some(new), members: Vec::new() }),
        "Member               b2 added as learner to cluster               c1\n",
        None,
        r#"{"header":{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2},"member":{"ID":178,"isLearner":true}}"#,
    );
}

#[test]
fn endpoints() {
    let health = |endpoint: &str, error: &str| Health {
        endpoint: endpoint.to_owned(),
        took: "1ms".to_owned(),
        error: error.to_owned(),
    };
    check(
        &Reply::EndpointHealth(vec![health("a:1", ""), health("b:1", "gone")]),
        "a:1 is healthy: successfully committed proposal: took = 1ms\n",
        Some(
            "\"Endpoint\" : \"a:1\"\n\"Health\" : true\n\"Took\" : 1ms\n\"Error\" : \n\n\
             \"Endpoint\" : \"b:1\"\n\"Health\" : false\n\"Took\" : 1ms\n\"Error\" : gone\n\n",
        ),
        r#"[{"endpoint":"a:1","health":true,"took":"1ms"},{"endpoint":"b:1","health":false,"took":"1ms","error":"gone"}]"#,
    );
    let status = StatusResponse {
        header: HEADER,
        version: "3.7.0".into(),
        db_size: 20_480,
        db_size_in_use: 16_384,
        leader: 0xa1,
        raft_index: 8,
        raft_term: 2,
        raft_applied_index: 8,
        storage_version: "3.7.0".into(),
        db_size_quota: 2_147_483_648,
        ..StatusResponse::default()
    };
    let reply = Reply::EndpointStatus(vec![("a:1".to_owned(), status)]);
    assert_eq!(
        shown(&reply, Format::Simple, false),
        "a:1, a1, 3.7.0, 3.7.0, 20 kB, 16 kB, 20%, 2.1 GB, true, false, 2, 8, 8, , , false\n"
    );
    assert!(
        shown(&reply, Format::Json, false)
            .starts_with(r#"[{"Endpoint":"a:1","Status":{"header":{"cluster_id""#)
    );
}

#[test]
fn a_missing_header_is_printed_as_zeros() {
    let fields = shown(&Reply::Alarms(AlarmResponse::default()), Format::Fields, false);
    assert_eq!(fields, "\"ClusterID\" : 0\n\"MemberID\" : 0\n\"RaftTerm\" : 0\n");
}

#[test]
fn alarms_users_and_roles() {
    let alarms = vec![AlarmMember { member_id: 161, alarm: 1 }];
    check(
        &Reply::Alarms(AlarmResponse { header: HEADER, alarms }),
        "memberID:161 alarm:NOSPACE \n",
        Some(&format!("{FIELDS}\"MemberID\" : 161\n\"AlarmType\" : NOSPACE\n\n")),
        r#"{"header":{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2},"alarms":[{"memberID":161,"alarm":1}]}"#,
    );
    check(
        &Reply::AuthChanged { text: "User ann created".to_owned(), header: HEADER },
        "User ann created\n",
        Some(FIELDS),
        r#"{"header":{"cluster_id":193,"member_id":161,"revision":7,"raft_term":2}}"#,
    );
    let permission = |perm_type, key: &'static str, end: &'static str| Permission {
        perm_type,
        key: key.into(),
        range_end: end.into(),
    };
    let perm = vec![
        permission(0, "a", ""),
        permission(2, "p/", "p0"),
        permission(1, "q", "\0"),
        permission(1, "b", "z"),
    ];
    let response = AuthRoleGetResponse { header: None, perm };
    let reply = Reply::Role { name: "r".to_owned(), response };
    assert_eq!(
        shown(&reply, Format::Simple, false),
        "Role r\nKV Read:\n\ta\n\t[p/, p0) (prefix p/)\nKV Write:\n\t[p/, p0) (prefix p/)\n\t[q, <open ended>\n\t[b, z)\n"
    );
    let reply = Reply::Role { name: "root".to_owned(), response: AuthRoleGetResponse::default() };
    assert_eq!(
        shown(&reply, Format::Simple, false),
        "Role root\nKV Read:\n\t[, <open ended>\nKV Write:\n\t[, <open ended>\n"
    );
}

#[test]
fn unsupported_replies_are_errors() {
    let reply = Reply::Users(AuthUserListResponse::default());
    for (format, name) in [(Format::Table, "table"), (Format::Fields, "fields")] {
        let expected = Failure::new(Code::BadFeature, format!("{name} not supported as output format"));
        assert_eq!(Printer { format, hex: false }.print(&reply), Err(expected));
    }
    let revoked = Reply::LeaseRevoked { id: 1, header: HEADER };
    assert!(Printer { format: Format::Protobuf, hex: false }.print(&revoked).is_err());
    assert!("yaml".parse::<Format>().is_err());
}

#[test]
fn protobuf_prints_the_response_unchanged() {
    use etcd_proto::prost::Message as _;

    let response = RangeResponse { header: HEADER, kvs: vec![kv("a", "1")], more: false, count: 1 };
    let reply = Reply::Range { response: response.clone(), values_only: false };
    let bytes = Printer { format: Format::Protobuf, hex: false }.print(&reply).unwrap();
    assert_eq!(RangeResponse::decode(bytes.as_slice()), Ok(response));
}
