use super::{Call, HeaderMap, RequestBody, dispatch, unknown};

#[test]
fn unknown_calls() {
    let check = |path: &str, text: &str| assert_eq!(unknown(path).message(), text);
    check("/etcdserverpb.KV/Rnage", "unknown method Rnage for service etcdserverpb.KV");
    check("/etcdserverpb.Watch/Look", "unknown method Look for service etcdserverpb.Watch");
    check("/a/b/c", "unknown service a/b");
    check("/nothing", "malformed method name: \"/nothing\"");
    check("*", "malformed method name: \"*\"");
}

/// Returns the size of the future that a function returns. The function is not called.
fn size<F: Future>(
    _response: impl FnOnce(&'static Call, &'static HeaderMap, &'static mut RequestBody) -> F,
) -> usize {
    size_of::<F>()
}

/// The client port allocates and moves the future of each call, and all futures have the size of the largest one. So
/// rare and large parts must be boxed.
#[test]
fn no_call_makes_all_others_large() {
    let bytes = size(dispatch);
    assert!(bytes <= 1856, "{bytes} bytes");
}
