//! Limits the memory of requests that arrive in several pieces. Clients share this limit fairly, and only users may
//! send large requests.
//!
//! A request that arrives in one piece is answered at once and not counted.

use std::pin::Pin;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_http::{FairLimit, Full, Remote, Share};
use futures_util::FutureExt as _;
use http::HeaderMap;
use http_body_util::BodyExt as _;
use tonic::Status;

use super::Call;
use crate::body::RequestBody;
use crate::{Access, Error};

/// The size above which a request is large. Large requests need a user, and are counted until they are answered.
/// Smaller ones are only counted until they are complete.
pub(crate) const SMALL: usize = 64 << 10;

/// The approximate memory of a call that waits for its request, in addition to the received bytes.
const CALL: usize = 4 << 10;

/// If a client needs more time to send [`SMALL`] bytes, other clients can displace its request.
const STALL: Duration = Duration::from_secs(1);

/// Returns a limit for requests that arrive.
pub(super) fn room(bytes: usize) -> FairLimit {
    FairLimit::new(bytes, STALL)
}

/// Returns the approximate memory of a call with these headers while it waits for its request.
pub(crate) fn size_of_waiting(headers: &HeaderMap) -> usize {
    headers.iter().fold(CALL, |sum, (name, value)| sum + name.as_str().len() + value.len())
}

impl Call {
    /// Allows the client to send more than [`SMALL`] bytes. If authentication is enabled, this requires a user.
    ///
    /// # Errors
    /// The errors of [`crate::Accounts::permit`].
    pub(crate) async fn reserve_large(&self) -> Result<RequestReservation, Error> {
        self.replica.authorize(&self.caller, Access::User).await?;
        Ok(RequestReservation::new(&self.large_requests, self.remote, SMALL))
    }

    /// Starts to count an incomplete request of up to [`SMALL`] bytes. All clients may send these.
    pub(crate) fn unfinished(&self) -> RequestReservation {
        RequestReservation::new(&self.unfinished_requests, self.remote, 1)
    }
}

/// An incomplete request. Only the received bytes are counted.
pub(crate) struct RequestReservation {
    share: Share,
    counted: usize,
    /// A smaller number of new bytes is not counted yet.
    step: usize,
}

impl RequestReservation {
    fn new(room: &FairLimit, remote: Remote, step: usize) -> Self {
        Self { share: room.begin(remote.ip()), counted: 0, step }
    }

    /// Updates the number of received bytes.
    ///
    /// # Errors
    /// `TooManyRequests` if the limit is exceeded.
    pub(crate) fn count(&mut self, size: usize) -> Result<(), Error> {
        if self.counted > 0 && size < self.counted + self.step {
            return Ok(());
        }
        self.share.grow(size - self.counted).map_err(refused)?;
        self.share.set_stalled_since(Some(Instant::now()));
        self.counted = size;
        Ok(())
    }

    /// Waits for more data.
    ///
    /// # Errors
    /// `TooManyRequests` if a request of another client displaces this one.
    pub(crate) async fn wait<T>(&self, more: impl Future<Output = T>) -> Result<T, Error> {
        tokio::select! {
            biased;
            more = more => Ok(more),
            () = self.share.ended() => Err(Error::TooManyRequests),
        }
    }

    /// Marks the request as complete. Other requests can no longer displace it. It is counted until the returned
    /// share is dropped.
    ///
    /// # Errors
    /// The errors of [`RequestReservation::wait`].
    pub(crate) fn keep(self) -> Result<Share, Error> {
        self.share.keep().map_err(refused)?;
        Ok(self.share)
    }
}

const fn refused(_full: Full) -> Error {
    Error::TooManyRequests
}

/// Returns the next bytes of a body, or `None` at the end.
///
/// # Errors
/// `Cancelled` if the client has disconnected.
pub(crate) async fn next_data(body: &mut RequestBody) -> Result<Option<Bytes>, Status> {
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| Status::cancelled("the request is incomplete"))?;
        if let Ok(data) = frame.into_data() {
            return Ok(Some(data));
        }
    }
    Ok(None)
}

type Permit = Pin<Box<dyn Future<Output = Result<RequestReservation, Error>> + Send>>;

/// Reads a request stream, whose messages may be large.
pub(crate) struct LimitedStreamReader {
    begin: Box<dyn FnMut() -> RequestReservation + Send>,
    permit: Box<dyn FnMut() -> Permit + Send>,
    /// The current message, if it is large.
    large: Option<RequestReservation>,
}

impl LimitedStreamReader {
    pub(crate) fn new(call: Call) -> Self {
        let begin = {
            let call = call.clone();
            move || call.unfinished()
        };
        let permit = move || -> Permit {
            let call = call.clone();
            Box::pin(async move { call.reserve_large().await })
        };
        Self { begin: Box::new(begin), permit: Box::new(permit), large: None }
    }

    /// Returns the next bytes of `body`, or `None` at the end. `size` is the number of received bytes of the current
    /// message.
    ///
    /// # Errors
    /// The errors of [`Call::reserve_large`], [`RequestReservation::count`], [`RequestReservation::wait`] and [`next_data`].
    pub(crate) async fn next(
        &mut self,
        body: &mut RequestBody,
        size: usize,
    ) -> Result<Option<Bytes>, Status> {
        if size <= SMALL {
            self.large = None;
            if size == 0 {
                return next_data(body).await;
            }
            if let Some(data) = next_data(body).now_or_never() {
                return data;
            }
            let mut unfinished = (self.begin)();
            unfinished.count(size)?;
            return unfinished.wait(next_data(body)).await?;
        }
        let large = match &mut self.large {
            Some(large) => large,
            none => none.insert((self.permit)().await?),
        };
        large.count(size)?;
        large.wait(next_data(body)).await?
    }

    /// Returns a gate that refuses all large messages.
    #[cfg(test)]
    pub(crate) fn narrow() -> Self {
        let room = room(1);
        let begin = {
            let room = room.clone();
            move || RequestReservation::new(&room, Remote::Unix, 1)
        };
        let permit = move || -> Permit {
            let large = RequestReservation::new(&room, Remote::Unix, SMALL);
            Box::pin(std::future::ready(Ok(large)))
        };
        Self { begin: Box::new(begin), permit: Box::new(permit), large: None }
    }
}
