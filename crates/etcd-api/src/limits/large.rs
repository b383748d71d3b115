//! Limits the memory of requests that arrive in several pieces. Clients share this limit fairly, and only users may
//! send large requests.
//!
//! A request that arrives in one piece is handled at once and not counted.

use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_http::{FairLimit, Full, Remote, Share};
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use http::HeaderMap;
use http_body_util::BodyExt as _;
use tonic::Status;

use crate::Error;
use crate::body::RequestBody;

/// The size above which a request is large. Large requests need a user, and are counted until they are handled.
/// Smaller ones are only counted until they are complete.
pub(crate) const SMALL: usize = 64 << 10;

/// The approximate memory of a call that waits for its request, in addition to the received bytes.
const CALL: usize = 4 << 10;

/// If a client needs more time to send [`SMALL`] bytes, other clients can displace its request.
const STALL: Duration = Duration::from_secs(1);

/// Returns a limit for requests that arrive.
pub(super) fn limit(bytes: usize) -> FairLimit {
    FairLimit::new(bytes, STALL)
}

/// Returns the approximate memory of a call with these headers while it waits for its request.
pub(crate) fn size_of_waiting(headers: &HeaderMap) -> usize {
    headers.iter().fold(CALL, |sum, (name, value)| sum + name.as_str().len() + value.len())
}

/// An incomplete request. Only the received bytes are counted.
pub(crate) struct RequestReservation {
    share: Share,
    counted: usize,
    /// A smaller number of new bytes is not counted yet.
    step: usize,
}

impl RequestReservation {
    pub(crate) fn new(limit: &FairLimit, remote: Remote, step: usize) -> Self {
        Self { share: limit.begin(remote.ip()), counted: 0, step }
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

/// Reserves memory for the messages of one client.
pub(crate) trait Reserve: Send {
    /// Starts to count an incomplete request of up to [`SMALL`] bytes. All clients may send these.
    fn reserve_small(&self) -> RequestReservation;

    /// Allows the client to send more than [`SMALL`] bytes.
    ///
    /// # Errors
    /// If authentication is enabled, and the client has no user.
    fn reserve_large(&self) -> BoxFuture<'_, Result<RequestReservation, Error>>;
}

/// Reads a request stream, whose messages may be large.
pub(crate) struct LimitedStreamReader {
    reserve: Box<dyn Reserve>,
    /// The current message, if it is large.
    large: Option<RequestReservation>,
}

impl LimitedStreamReader {
    pub(crate) fn new(reserve: impl Reserve + 'static) -> Self {
        Self { reserve: Box::new(reserve), large: None }
    }

    /// Returns the next bytes of `body`, or `None` at the end. `size` is the number of received bytes of the current
    /// message.
    ///
    /// # Errors
    /// The errors of [`Reserve::reserve_large`], [`RequestReservation::count`], [`RequestReservation::wait`] and [`next_data`].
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
            let mut unfinished = self.reserve.reserve_small();
            unfinished.count(size)?;
            return unfinished.wait(next_data(body)).await?;
        }
        let large = match &mut self.large {
            Some(large) => large,
            none => none.insert(self.reserve.reserve_large().await?),
        };
        large.count(size)?;
        large.wait(next_data(body)).await?
    }

    /// Returns a reader that refuses all large messages.
    #[cfg(test)]
    pub(crate) fn narrow() -> Self {
        struct Narrow(FairLimit);

        impl Reserve for Narrow {
            fn reserve_small(&self) -> RequestReservation {
                RequestReservation::new(&self.0, Remote::Unix, 1)
            }

            fn reserve_large(&self) -> BoxFuture<'_, Result<RequestReservation, Error>> {
                std::future::ready(Ok(RequestReservation::new(&self.0, Remote::Unix, SMALL))).boxed()
            }
        }
        Self::new(Narrow(limit(1)))
    }
}
