//! Entry points for the fuzz targets in `tests/fuzz`. Not part of the API.

use etcd_membership::Urls;
use etcd_proto::etcdserverpb::RangeResponse;
use etcd_proto::prost::Message as _;

use crate::entry::{DiscoveredCluster, Entry, Local};
use crate::error::DiscoveryError;
use crate::join::{by_registration, cluster_members};
use crate::retry::Failure;
use crate::{v2, v3};

/// Maximum length of an error text. It contains a few shortened quotes from the response.
const MAX_TEXT: usize = 1 << 10;

/// Handles any body as the response of a v2 service, as success and as failure.
pub fn v2_response(data: &[u8]) {
    for status in [200, 404] {
        let (size, entries) = v2::fuzz_response(status, data);
        check_response(size, entries);
    }
}

/// Handles any message as the response of a v3 service.
pub fn v3_response(data: &[u8]) {
    let Ok(response) = RangeResponse::decode(data) else { return };
    let (size, entries) = v3::fuzz_response(&response);
    check_response(size, Ok(entries));
}

/// Continues with the parsed response like a member that finds itself in it, at each possible position.
fn check_response(size: Result<usize, Failure>, entries: Result<Vec<Entry>, Failure>) {
    match size {
        Ok(size) => assert!(size > 0, "a cluster without members"),
        Err(failure) => check_text(failure),
    }
    let entries = match entries {
        Ok(entries) => by_registration(entries),
        Err(failure) => return check_text(failure),
    };
    let urls: Urls = "http://127.0.0.1:2380".parse().unwrap_or_else(|error| panic!("a URL: {error}"));
    let local = Local::new("own", &urls, "token").unwrap_or_else(|error| panic!("a member: {error}"));
    for size in 1..=entries.len() {
        let own = entries[size - 1].id.clone();
        let found = cluster_members(entries.clone(), size, &own).and_then(|first| {
            assert_eq!(first.len(), size, "the cluster is as large as was said");
            DiscoveredCluster::new("token", &local, &first)
        });
        match found {
            Ok(found) => assert_eq!(found.members.len(), size, "each member has one name"),
            Err(error) => check_text(error.into()),
        }
    }
}

/// Checks that the error is one short line, whatever the service has sent.
fn check_text(failure: Failure) {
    let text = match failure {
        Failure::Permanent(error) => error.to_string(),
        Failure::Temporary(reason) => reason,
        Failure::Timeout => DiscoveryError::Timeout.to_string(),
    };
    assert!(!text.chars().any(char::is_control), "more than a line: {text:?}");
    assert!(text.len() <= MAX_TEXT, "{} bytes of error", text.len());
}
