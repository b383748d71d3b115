//! The functions that the fuzz targets call.

use bytes::Bytes;
use etcd_proto::schema::METHODS;

use super::{decode, encode, scan};

/// Decodes `json` as a request, and encodes the result as JSON again. `number` selects the method, modulo the number
/// of methods.
///
/// # Panics
/// If the decoded request cannot be encoded, or if the result is not JSON.
pub(crate) fn request(number: usize, json: &[u8]) {
    let schema = METHODS[number % METHODS.len()].request;
    let mut wire = Vec::new();
    if scan::check(json).is_err() || decode::message(schema, json, &mut wire).is_err() {
        return;
    }
    let mut again = Vec::new();
    assert!(encode::message(schema, wire.into(), &mut again).is_ok(), "what was read can be written");
    assert!(scan::check(&again).is_ok(), "not JSON: {}", String::from_utf8_lossy(&again));
}

/// Encodes any bytes as the JSON of a response. `number` selects the method.
///
/// # Panics
/// If the result is not JSON.
pub(crate) fn response(number: usize, wire: &[u8]) {
    let mut json = Vec::new();
    let schema = METHODS[number % METHODS.len()].response;
    if encode::message(schema, Bytes::copy_from_slice(wire), &mut json).is_ok() {
        assert!(scan::check(&json).is_ok(), "not JSON: {}", String::from_utf8_lossy(&json));
    }
}
