//! Threads that read and store databases.

use std::io;
use std::thread;

use tokio::sync::oneshot;

/// Starts a thread with a low priority for `work`: a transfer takes seconds, and the log must not wait for it. The
/// returned future waits for the thread.
///
/// # Errors
/// If the thread cannot be started or panics, or the error of `work`.
pub(crate) fn start<T, W>(name: &str, work: W) -> impl Future<Output = io::Result<T>> + Send + use<T, W>
where
    T: Send + 'static,
    W: FnOnce() -> io::Result<T> + Send + 'static,
{
    let (done, outcome) = oneshot::channel();
    let started = thread::Builder::new().name(name.to_owned()).spawn(move || {
        etcd_http::lower_priority();
        // If the transfer was cancelled, the result is not needed.
        let _ = done.send(work());
    });
    async move {
        started?;
        outcome.await.unwrap_or_else(|_| Err(io::Error::other("the thread has panicked")))
    }
}
