//! The size of the futures of calls.

use super::*;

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
    let bytes = size(|call, headers, body| Rpc::Put.handle(call, headers, body));
    assert!(bytes <= 1856, "{bytes} bytes");
}
