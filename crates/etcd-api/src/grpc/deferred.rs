//! Unary calls whose response takes long to create, or needs much memory.
//!
//! The response is created, encoded and sent on a thread for blocking work, so that it does not delay the other calls
//! of the connection.

use std::sync::Arc;

use bytes::Bytes;
use etcd_http::run_cpu_bound;
use http::Response;

use super::started_call::StartedCall;
use super::stream::{Sink, produce};
use super::unary::{IntoReply, Unary, refuse};
use super::{Body, Call, Shared};
use crate::metrics::Handled;
use crate::replica::ExclusivePermit;
use crate::{Deferred, Error};

/// The size of the parts in which a response is sent.
const PART_BYTES: usize = 64 << 10;

/// A call whose response is created later.
pub(crate) struct DeferredCall {
    pub(crate) begun: StartedCall,
    pub(crate) make: Box<MakeFrame>,
    /// Whether the request was already applied.
    has_changed: bool,
    is_exclusive: bool,
}

/// Creates the frame of a response, and returns the number of its keys.
type MakeFrame = dyn FnOnce(&Sink, Option<ExclusivePermit>) -> Result<(Bytes, i64), Error> + Send;

impl DeferredCall {
    pub(super) fn new<U: Unary>(
        begun: StartedCall,
        deferred: Deferred<<U::Reply as IntoReply>::Message>,
    ) -> Self {
        let (has_changed, is_exclusive) = (deferred.has_changed(), deferred.is_exclusive());
        let make = move |sink: &Sink, permit| {
            let response = deferred.make(&|| sink.is_wanted(), permit)?;
            let frame = run_cpu_bound(|| etcd_grpc::encode(&response))
                .map_err(|status| Error::Unknown(status.message().into()))?;
            Ok((frame, U::count(&response)))
        };
        Self { begun, make: Box::new(make), has_changed, is_exclusive }
    }

    /// Creates and sends the response.
    fn send(self, shared: &Shared, permit: Option<ExclusivePermit>, sink: &Sink) -> Result<(), Error> {
        let made = match (self.make)(sink, permit) {
            // The response was not completed because the deadline has passed, so the client gets this error.
            Err(_) if sink.is_late() && !self.has_changed => Err(Error::DeadlineExceeded),
            made => made,
        };
        let outcome = made.as_ref().map(|(frame, count)| (frame.len(), *count));
        self.begun.record(shared, outcome.map_err(Error::code));
        let (mut frame, _) = made?;
        sink.begin_message(frame.len());
        while !frame.is_empty() {
            sink.send_part(frame.split_to(frame.len().min(PART_BYTES)))?;
        }
        Ok(())
    }
}

/// Creates the response on another thread, as soon as there is a free slot.
pub(super) async fn handle_deferred(
    call: &Call,
    handled: Handled<'_>,
    deferred: DeferredCall,
) -> Response<Body> {
    match deferred.begun.wait_for_slot(call.shared(), call.reserve_deferred(deferred.is_exclusive)).await {
        Ok((permit, slot)) => {
            let (ongoing, deadline) = (call.metrics.outlive(handled), deferred.begun.deadline());
            let shared = Arc::clone(call.shared());
            produce(ongoing, slot, deadline, Box::new(move |sink| deferred.send(&shared, permit, sink)))
        }
        Err(error) if deferred.has_changed => refuse(handled, error.after_a_change().into()),
        Err(error) => refuse(handled, error.into()),
    }
}
