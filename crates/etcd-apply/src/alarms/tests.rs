use etcd_proto::etcdserverpb::{CompactionRequest, DeleteRangeRequest, PutRequest};

use super::*;

fn op(request: request_op::Request) -> RequestOp {
    RequestOp { request: Some(request) }
}

fn txn(success: Vec<RequestOp>, failure: Vec<RequestOp>) -> Request {
    Request::Txn(TxnRequest { success, failure, ..TxnRequest::default() })
}

fn request(action: AlarmAction, member_id: u64, alarm: i32) -> AlarmRequest {
    AlarmRequest { action: action as i32, member_id, alarm }
}

const NOSPACE: i32 = AlarmType::Nospace as i32;
const CORRUPTED: i32 = AlarmType::Corrupt as i32;

#[test]
fn alarms_only_block_related_requests() {
    let put = || op(request_op::Request::RequestPut(PutRequest::default()));
    let delete = || op(request_op::Request::RequestDeleteRange(DeleteRangeRequest::default()));
    let nested = |inner: Request| {
        let Request::Txn(inner) = inner else { unreachable!("it is a transaction") };
        txn(vec![], vec![op(request_op::Request::RequestTxn(inner))])
    };
    let v2 = |method: &str, path: &str, refresh| {
        let (method, path) = (method.to_owned(), path.to_owned());
        Request::V2(Box::new(etcd_proto::etcdserverpb::Request {
            method,
            path,
            refresh,
            ..Default::default()
        }))
    };
    // The request, whether NOSPACE blocks it, and whether CORRUPT blocks it.
    let table = [
        (Request::Put(PutRequest::default()), true, true),
        (Request::DeleteRange(DeleteRangeRequest::default()), false, true),
        (Request::Compaction(CompactionRequest::default()), false, true),
        (txn(vec![delete()], vec![delete()]), false, true),
        (txn(vec![delete()], vec![put()]), true, true),
        (nested(txn(vec![put()], vec![])), true, true),
        (nested(txn(vec![delete()], vec![])), false, true),
        (Request::Alarm(AlarmRequest::default()), false, false),
        (v2("PUT", "/1/a", None), true, true),
        (v2("PUT", "/1/a", Some(true)), false, true),
        (v2("POST", "/1", Some(false)), true, true),
        (v2("DELETE", "/1/a", None), false, true),
        (v2("QGET", "/1/a", None), false, false),
        (v2("SYNC", "", None), false, false),
        (v2("PUT", "/0/members/8e9e05c52164694d/attributes", None), false, false),
    ];
    let batch = &mut Batch::new(1);
    let (calm, full, corrupt, both) =
        (AlarmState::default(), AlarmState::default(), AlarmState::default(), AlarmState::default());
    full.apply(&request(AlarmAction::Activate, 1, NOSPACE), batch);
    corrupt.apply(&request(AlarmAction::Activate, 1, CORRUPTED), batch);
    both.apply(&request(AlarmAction::Activate, 1, NOSPACE), batch);
    both.apply(&request(AlarmAction::Activate, 2, CORRUPTED), batch);
    for (request, by_space, by_corruption) in table {
        assert!(calm.rejection(&request).is_none(), "{request:?}");
        let no_space = matches!(full.rejection(&request), Some(ApplyError::NoSpace));
        assert_eq!((no_space, full.rejection(&request).is_some()), (by_space, by_space), "{request:?}");
        for alarms in [&corrupt, &both] {
            let refused = matches!(alarms.rejection(&request), Some(ApplyError::Corrupt));
            assert_eq!(refused, by_corruption, "{request:?}");
        }
    }
}

#[test]
fn raising_and_clearing_have_the_responses_of_etcd() {
    let alarms = AlarmState::default();
    let mut changes = 0;
    // Action, member and type; the alarms in the response, and the number of changed rows.
    let mut step = |action, member, kind, want: &[(i32, u64)], rows: usize| {
        let mut batch = Batch::new(1);
        let response = alarms.apply(&request(action, member, kind), &mut batch);
        changes += 1;
        let response: Vec<Alarm> = response.iter().map(|alarm| (alarm.alarm, alarm.member_id)).collect();
        assert_eq!((response.as_slice(), batch.len()), (want, rows), "step {changes}");
    };
    step(AlarmAction::Activate, 7, AlarmType::None as i32, &[], 0);
    step(AlarmAction::Activate, 7, NOSPACE, &[(NOSPACE, 7)], 1);
    step(AlarmAction::Activate, 7, NOSPACE, &[(NOSPACE, 7)], 0);
    step(AlarmAction::Activate, 3, CORRUPTED, &[(CORRUPTED, 3)], 1);
    step(AlarmAction::Activate, 3, NOSPACE, &[(NOSPACE, 3)], 1);
    step(AlarmAction::Get, 0, 0, &[(NOSPACE, 3), (NOSPACE, 7), (CORRUPTED, 3)], 0);
    step(AlarmAction::Get, 0, NOSPACE, &[(NOSPACE, 3), (NOSPACE, 7)], 0);
    step(AlarmAction::Deactivate, 9, NOSPACE, &[], 0);
    step(AlarmAction::Deactivate, 7, NOSPACE, &[(NOSPACE, 7)], 1);
    step(AlarmAction::Deactivate, 7, NOSPACE, &[], 0);
    assert!(alarms.is_raised(3, AlarmType::Corrupt) && !alarms.is_raised(7, AlarmType::Nospace));
}

#[test]
fn only_known_actions_have_an_effect() {
    let (alarms, mut batch) = (AlarmState::default(), Batch::new(1));
    assert_eq!(alarms.act(AlarmAction::Activate as i32, (NOSPACE, 7), &mut batch).len(), 1);
    for action in (-1..5).filter(|action| AlarmAction::try_from(*action).is_err()) {
        for alarm in [(NOSPACE, 7), (CORRUPTED, 7)] {
            assert_eq!(alarms.act(action, alarm, &mut batch), []);
        }
    }
    assert_eq!((alarms.get().len(), batch.len()), (1, 1));
}

#[test]
fn requests_before_an_alarm_was_cleared_do_not_count() {
    let (alarms, batch) = (AlarmState::default(), &mut Batch::new(1));
    let put = Request::Put(PutRequest::default());
    alarms.note_carried_out(&put);
    assert!(alarms.has_grown_since(0) && !alarms.has_grown_since(1));
    alarms.apply(&request(AlarmAction::Activate, 1, NOSPACE), batch);
    assert!(alarms.has_grown_since(0));
    alarms.apply(&request(AlarmAction::Deactivate, 1, NOSPACE), batch);
    assert!(!alarms.has_grown_since(0));
    alarms.note_carried_out(&Request::DeleteRange(DeleteRangeRequest::default()));
    assert!(!alarms.has_grown_since(0));
    alarms.note_carried_out(&put);
    assert!(alarms.has_grown_since(0) && alarms.has_grown_since(1));
}
