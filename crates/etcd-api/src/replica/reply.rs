//! Responses that are ready, and responses that are created later.

use std::fmt;

use super::ExclusivePermit;
use crate::Error;

/// The response to a request about keys.
#[derive(Debug)]
pub enum Reply<T> {
    /// The response is ready and small. It is sent at once.
    Ready(T),
    /// Creating the response takes long or needs much memory.
    Deferred(Deferred<T>),
}

/// Creates a response on a thread for blocking work.
///
/// If it is dropped before, the request has no effect, except for [changes that were already
/// made](Deferred::after_a_change).
pub struct Deferred<T> {
    make: Box<Make<T>>,
    has_changed: bool,
    is_exclusive: bool,
}

type Make<T> = dyn FnOnce(&CancelCheck<'_>, Option<ExclusivePermit>) -> Result<T, Error> + Send;

/// Returns whether the client still waits. The function that creates a response must call it often, and stop if it
/// returns `false`.
pub type CancelCheck<'a> = dyn Fn() -> bool + 'a;

impl<T> From<T> for Reply<T> {
    fn from(response: T) -> Self {
        Self::Ready(response)
    }
}

impl<T: Send + 'static> Reply<T> {
    /// Waits for the response. Only for responses that are known to be small: there is no limit for their size and
    /// number.
    ///
    /// # Errors
    /// The errors of the request.
    pub(crate) async fn wait(self) -> Result<T, Error> {
        match self {
            Self::Ready(response) => Ok(response),
            Self::Deferred(_) => {
                tokio::task::spawn_blocking(move || self.make(&|| true)).await.map_err(|_| Error::Stopped)?
            }
        }
    }

    /// Creates the response. Blocks.
    ///
    /// # Errors
    /// The errors of the request.
    pub(crate) fn make(self, is_wanted: &CancelCheck<'_>) -> Result<T, Error> {
        match self {
            Self::Ready(response) => Ok(response),
            Self::Deferred(deferred) => deferred.make(is_wanted, None),
        }
    }

    /// Changes the response now, or when it is created.
    #[must_use]
    pub fn map<U>(self, change: impl FnOnce(T) -> U + Send + 'static) -> Reply<U> {
        match self {
            Self::Ready(response) => Reply::Ready(change(response)),
            Self::Deferred(Deferred { make, has_changed, is_exclusive }) => {
                let make = move |is_wanted: &CancelCheck<'_>, permit| make(is_wanted, permit).map(change);
                Reply::Deferred(Deferred { make: Box::new(make), has_changed, is_exclusive })
            }
        }
    }
}

/// Waits for a response that is known to be small, like [`Reply::wait`].
///
/// # Errors
/// The errors of the request.
pub(crate) async fn complete<T: Send + 'static>(
    response: impl Future<Output = Result<Reply<T>, Error>>,
) -> Result<T, Error> {
    response.await?.wait().await
}

impl<T> Deferred<T> {
    /// Returns a response that `make` creates.
    pub fn new(make: impl FnOnce(&CancelCheck<'_>) -> Result<T, Error> + Send + 'static) -> Self {
        let make = move |is_wanted: &CancelCheck<'_>, _permit| make(is_wanted);
        Self { make: Box::new(make), has_changed: false, is_exclusive: false }
    }

    /// Returns a response that `make` creates while no other one of this type is created. It gets its
    /// [`ExclusivePermit`] before it needs any memory or thread. `make` gets `None` if the request comes from this
    /// process.
    pub fn exclusive(
        make: impl FnOnce(&CancelCheck<'_>, Option<ExclusivePermit>) -> Result<T, Error> + Send + 'static,
    ) -> Self {
        Self { make: Box::new(make), has_changed: false, is_exclusive: true }
    }

    /// Marks the request as already applied. Errors then contain this information.
    #[must_use]
    pub fn after_a_change(self) -> Self {
        Self { has_changed: true, ..self }
    }

    /// Creates the response. Blocks.
    ///
    /// # Errors
    /// The errors of the request.
    pub(crate) fn make(
        self,
        is_wanted: &CancelCheck<'_>,
        permit: Option<ExclusivePermit>,
    ) -> Result<T, Error> {
        let has_changed = self.has_changed;
        (self.make)(is_wanted, permit)
            .map_err(|error| if has_changed { error.after_a_change() } else { error })
    }

    /// Returns whether the response needs the [`ExclusivePermit`].
    pub(crate) fn is_exclusive(&self) -> bool {
        self.is_exclusive
    }

    /// Returns whether the request was already applied.
    pub(crate) fn has_changed(&self) -> bool {
        self.has_changed
    }
}

impl<T> fmt::Debug for Deferred<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Deferred").field("has_changed", &self.has_changed).finish_non_exhaustive()
    }
}
