use http::{HeaderMap, StatusCode};

use super::{ExchangeError, error_from_response};
use crate::identity::{CLUSTER_ID, insert};

fn check(status: u16, body: &str, want: &str) -> ExchangeError {
    let mut headers = HeaderMap::new();
    insert(&mut headers, CLUSTER_ID, "beef");
    let error = error_from_response(StatusCode::from_u16(status).unwrap(), &headers, body.as_bytes());
    assert_eq!(error.to_string(), want, "{status} {body}");
    error
}

#[test]
fn error_responses_are_recognized() {
    let removed = "the member has been permanently removed from the cluster";
    check(410, "removed member\n", removed);
    check(403, r#"{"message":"cannot process message from removed member"}"#, removed);
    check(404, "error sender not found\n", "the peer does not know this member");
    check(412, "incompatible version\n", "incompatible version");
    let mismatch = check(412, "cluster ID mismatch\n", "cluster ID mismatch");
    let ExchangeError::ClusterMismatch { theirs: Some(theirs) } = mismatch else { panic!("{mismatch:?}") };
    assert_eq!(theirs.get(), 0xbeef);
}

#[test]
fn a_message_to_the_wrong_member_does_not_mean_removal() {
    // etcd 3.6 and later response like this if the peer now has another id. This member is not removed.
    let said = r#"{"message":"cannot process message to mismatch member"}"#;
    let error = check(403, said, &format!("unexpected response 403 Forbidden: {said}"));
    assert!(matches!(error, ExchangeError::Status { .. }));
}

#[test]
fn long_error_texts_are_shortened() {
    let error = error_from_response(StatusCode::BAD_GATEWAY, &HeaderMap::new(), &[b'x'; 5000]);
    assert!(error.to_string().len() < 300);
}
