//! The rules for all calls.

use http::HeaderMap;

use super::{Call, requires_leader};
use crate::metrics::Metrics;
use crate::{Error, MemberView};

/// The data that decides whether a call is admitted.
struct Admission<'a> {
    headers: &'a HeaderMap,
    member_view: MemberView,
    /// Whether a learner may handle the call.
    for_learner: bool,
    is_stream: bool,
}

impl Call {
    /// Checks that the member can handle the call in its current state.
    ///
    /// # Errors
    /// The errors of [`admit`].
    pub(crate) fn admit(&self, headers: &HeaderMap, for_learner: bool) -> Result<(), Error> {
        let (member_view, is_stream) = (self.replica.member_view(), self.rpc.is_stream());
        admit(&Admission { headers, member_view, for_learner, is_stream }, &self.metrics)
    }
}

/// Checks a call, and counts the version of its client.
///
/// # Errors
/// `NotSupportedForLearner`, `InvalidClientApiVersion` or `NoLeader`, checked in this order.
///
/// # Source
/// etcd `server/etcdserver/api/v3rpc/interceptor.go`, `newUnaryInterceptor` and `newStreamInterceptor`.
fn admit(call: &Admission<'_>, metrics: &Metrics) -> Result<(), Error> {
    if call.member_view.is_learner && !call.for_learner {
        return Err(Error::NotSupportedForLearner);
    }
    let version = match call.headers.get("client-api-version") {
        Some(value) => std::str::from_utf8(value.as_bytes()).map_err(|_| Error::InvalidClientApiVersion)?,
        None => "unknown",
    };
    metrics.count_client(version, call.is_stream);
    if requires_leader(call.headers) && call.member_view.leader == 0 {
        return Err(Error::NoLeader);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
