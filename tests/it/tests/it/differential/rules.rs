//! The intended differences between this server, which has the behaviour of etcd 3.7, and etcd 3.4.

use etcd_api::validate::needs_a_deleted_key;
use etcd_proto::authpb::Permission;
use etcd_proto::etcdserverpb::range_request::SortTarget;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{self as pb, WatchCreateRequest, WatchResponse};
use tonic::Code;

use super::call::{Actor, Call, LIAR, Outcome, Reply};

/// The index of Go's etcd.
pub(super) const THEIRS: usize = 1;
/// The names of the two servers.
pub(super) const NAMES: [&str; 2] = ["ours", "theirs"];

const INVALID_SORT: (Code, &str) = (Code::InvalidArgument, "etcdserver: invalid sort option");
const DENIED: (Code, &str) = (Code::PermissionDenied, "etcdserver: permission denied");
const NO_NAME: (Code, &str) = (Code::InvalidArgument, "etcdserver: user name is empty");
const NO_KEY: &str = "etcdserver: key not found";
const TOO_LARGE: &str = "etcdserver: request is too large";
const NO_LEASE: &str = "etcdserver: requested lease not found";
const FUTURE: &str = "etcdserver: mvcc: required revision is a future revision";
const COMPACTED: &str = "etcdserver: mvcc: required revision has been compacted";
const NO_TOKEN: (Code, &str) = (Code::Unauthenticated, "etcdserver: invalid auth token");

/// Returns whether this server correctly refuses a call that etcd 3.4 accepts. Then the call is not sent to
/// etcd 3.4.
///
/// # Errors
/// If it refuses with a wrong text.
pub(super) fn is_refused_since(actor: Actor, call: &Call, ours: &Outcome) -> Result<bool, String> {
    let Err((code, text)) = ours else { return Ok(false) };
    let said = (*code, text.as_str());
    if said == INVALID_SORT {
        return if sorts(call).iter().any(|sort| !(0..=2).contains(&sort.0) || !(0..=4).contains(&sort.1)) {
            Ok(true)
        } else {
            Err("the sort options are valid".to_owned())
        };
    }
    if text == NO_KEY && matches!(call, Call::Txn(txn) if needs_a_deleted_key(txn)) {
        return Ok(true);
    }
    if let Call::RoleGrant(request) = call {
        let no_range = |perm: &Permission| {
            perm.key.is_empty()
                || !perm.range_end.is_empty() && perm.range_end != "\0" && perm.range_end <= perm.key
        };
        match said {
            (Code::InvalidArgument, "etcdserver: permission not given") if request.perm.is_none() => {
                return Ok(true);
            }
            (Code::InvalidArgument, "etcdserver: invalid auth management") => {
                let is_right = request.perm.as_ref().is_some_and(no_range);
                return if is_right { Ok(true) } else { Err("the permission is valid".to_owned()) };
            }
            _ => {}
        }
    }
    if ![DENIED, NO_NAME, NO_TOKEN].contains(&said) {
        return Ok(false);
    }
    let admins_only = match call {
        Call::Compact(_) | Call::HashKv(_) => true,
        Call::Txn(txn) if needs_more_since(txn) => false,
        Call::Grant(_) | Call::Revoke(_) | Call::TimeToLive(_) | Call::Leases(_) | Call::KeepAlive(_) => {
            false
        }
        _ => return Ok(false),
    };
    let is_right = match said {
        NO_TOKEN => actor == LIAR || actor != super::call::NOBODY,
        NO_NAME => actor != LIAR,
        _ => !admins_only || actor != "root",
    };
    if is_right { Ok(true) } else { Err(format!("{actor} is refused: {said:?}")) }
}

/// Returns whether a call may remove permissions of a user. This server then ends watchers; etcd does not.
pub(super) const fn may_take_rights(call: &Call) -> bool {
    matches!(
        call,
        Call::UserDelete(_)
            | Call::UserRevoke(_)
            | Call::RoleDelete(_)
            | Call::RoleGrant(_)
            | Call::RoleRevoke(_)
    )
}

/// Returns the result of a login at etcd 3.4, with the same error for users without a password as for others.
pub(super) fn login(theirs: Result<(), (Code, String)>) -> Result<(), (Code, String)> {
    theirs.map_err(|(code, text)| {
        if text.ends_with("password was given for no password user") {
            let failed = "etcdserver: authentication failed, invalid user ID or password";
            return (Code::InvalidArgument, failed.to_owned());
        }
        (code, text)
    })
}

/// Returns the sort order and target of every range in a call.
fn sorts(call: &Call) -> Vec<(i32, i32)> {
    let sort = |range: &pb::RangeRequest| (range.sort_order, range.sort_target);
    let of_operation = |operation: &Request| match operation {
        Request::RequestRange(range) => Some(sort(range)),
        _ => None,
    };
    match call {
        Call::Range(range) => vec![sort(range)],
        Call::Txn(txn) => [&txn.success, &txn.failure]
            .into_iter()
            .flat_map(|branch| operations(branch))
            .filter_map(of_operation)
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns the operations of a branch in order, with both branches of nested transactions.
fn operations(branch: &[pb::RequestOp]) -> Vec<&Request> {
    let all = branch.iter().filter_map(|op| op.request.as_ref()).flat_map(|operation| match operation {
        Request::RequestTxn(txn) => [operations(&txn.success), operations(&txn.failure)].concat(),
        other => vec![other],
    });
    all.collect()
}

/// Returns the response of etcd 3.4, changed to that of later versions.
pub(super) fn later(call: &Call, ours: &Outcome, mut theirs: Outcome) -> Outcome {
    // Later versions store the hashes of compactions, and return the next one for an older revision.
    if let (Call::HashKv(asked), Ok(Reply::HashKv(response)), Err((_, text))) = (call, ours, &theirs)
        && text == COMPACTED
        && (asked.revision..).contains(&response.hash_revision)
    {
        return ours.clone();
    }
    match (call, &mut theirs) {
        (Call::HashKv(asked), Ok(Reply::HashKv(theirs))) => {
            let now = theirs.header.map_or(0, |header| header.revision);
            theirs.hash_revision = if asked.revision > 0 { asked.revision } else { now };
        }
        (Call::Range(asked), Ok(Reply::Range(theirs))) => without_leases(asked, theirs),
        (Call::Txn(asked), Ok(Reply::Txn(theirs))) => without_leases_within(asked, theirs),
        // Later versions check one operation after another, and in each one the lease before the key. 3.4
        // checks the keys of all puts first.
        (Call::Txn(_), Err((_, text))) if [NO_KEY, NO_LEASE].contains(&text.as_str()) => {
            if matches!(ours, Err((_, text)) if [NO_KEY, NO_LEASE, COMPACTED, FUTURE].contains(&text.as_str()))
            {
                return ours.clone();
            }
        }
        // This server checks the permissions for ranges before it proposes, and so before the size of the entry.
        (Call::Txn(_), Err((_, text))) if text == TOO_LARGE => {
            if matches!(ours, Err((_, text)) if text == DENIED.1) {
                return ours.clone();
            }
        }
        // The role root has all permissions. Later versions return this permission.
        (Call::RoleGet(asked), Ok(Reply::RoleGet(theirs))) if asked.role == "root" => {
            theirs.perm = vec![Permission { perm_type: 2, key: "".into(), range_end: "\0".into() }];
        }
        _ => {}
    }
    theirs
}

/// If only keys are requested, they come from the index, which does not contain leases.
fn without_leases(asked: &pb::RangeRequest, theirs: &mut pb::RangeResponse) {
    if asked.keys_only && asked.sort_target != SortTarget::Value as i32 {
        theirs.kvs.iter_mut().for_each(|pair| pair.lease = 0);
    }
}

fn without_leases_within(asked: &pb::TxnRequest, theirs: &mut pb::TxnResponse) {
    let asked = if theirs.succeeded { &asked.success } else { &asked.failure };
    for (asked, theirs) in asked.iter().zip(&mut theirs.responses) {
        match (&asked.request, &mut theirs.response) {
            (Some(Request::RequestRange(asked)), Some(Response::ResponseRange(theirs))) => {
                without_leases(asked, theirs);
            }
            (Some(Request::RequestTxn(asked)), Some(Response::ResponseTxn(theirs))) => {
                without_leases_within(asked, theirs);
            }
            _ => {}
        }
    }
}

/// Returns whether the permissions for a transaction depend on the version of etcd.
fn needs_more_since(txn: &pb::TxnRequest) -> bool {
    txn.success.iter().chain(&txn.failure).any(|op| match &op.request {
        Some(Request::RequestPut(put)) => put.prev_kv || put.lease != 0,
        Some(Request::RequestTxn(_)) => true,
        _ => false,
    })
}

/// Returns whether this server correctly refuses a watcher whose permissions depend on the version of etcd.
pub(super) fn is_watch_refused_since(ours: &WatchResponse, create: &WatchCreateRequest) -> bool {
    create.range_end == "\0" && ours.created && ours.canceled && ours.cancel_reason.ends_with(DENIED.1)
}

/// Returns the response of 3.4 to a new watcher. If it refuses, later versions return another id.
pub(super) fn as_of_3_7(mut theirs: WatchResponse, create: &WatchCreateRequest) -> WatchResponse {
    if theirs.canceled && theirs.created && theirs.watch_id == create.watch_id {
        theirs.watch_id = -1;
    }
    theirs
}

/// Checks that both responses to a new watcher are equal, except for reasons that 3.4 does not return.
pub(super) fn same_creation(
    responses: &[WatchResponse; 2],
    create: &WatchCreateRequest,
) -> Result<(), String> {
    let [ours, theirs] = responses;
    let mut expected = theirs.clone();
    if ours.canceled && theirs.canceled {
        expected.cancel_reason.clone_from(&ours.cancel_reason);
        if !is_right_reason(&ours.cancel_reason, &theirs.cancel_reason, create) {
            return Err(format!("reasons\n  ours   {ours:?}\n  theirs {theirs:?}"));
        }
    }
    if *ours == expected {
        return Ok(());
    }
    Err(format!("the response to {create:?}\n  ours   {ours:?}\n  theirs {theirs:?}"))
}

fn is_right_reason(ours: &str, theirs: &str, _create: &WatchCreateRequest) -> bool {
    const REFUSALS: [&str; 3] = [DENIED.1, NO_NAME.1, NO_TOKEN.1];
    let is_refusal = |text: &str| REFUSALS.iter().any(|error| text.ends_with(error));
    ours == theirs || theirs.is_empty() || (theirs.ends_with(DENIED.1) && is_refusal(ours))
}
