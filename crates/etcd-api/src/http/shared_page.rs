//! A page that is built once for all waiting requests.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_http::Encoding;
use tokio::sync::Mutex;

/// The pause between two builds, as a multiple of the last build time. So builds use at most a fifth of one core,
/// however many clients request them.
const PAUSE: u32 = 4;

/// A build that causes a longer pause has mostly waited for a processor. The member is overloaded then, and its metrics are
/// needed most.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// A page that takes long to build and that any client may request. It is built on a thread for blocking work, one at a
/// time, and is never older than the request.
#[derive(Default)]
pub(crate) struct SharedPage {
    /// The number of requests.
    requests: AtomicU64,
    last: Arc<Mutex<Last>>,
}

/// The last page.
struct Last {
    page: Result<Bytes, fmt::Error>,
    /// The page with gzip, after the first request for that.
    compressed: Option<Bytes>,
    /// The number of requests when the page was begun. It is the response to all of them.
    responses: u64,
    /// The end of the pause.
    pause_until: Instant,
}

impl Default for Last {
    fn default() -> Self {
        Self { page: Err(fmt::Error), compressed: None, responses: 0, pause_until: Instant::now() }
    }
}

impl Last {
    fn encoded(&mut self, encoding: Encoding) -> Result<Bytes, fmt::Error> {
        let page = self.page.clone()?;
        Ok(match encoding {
            Encoding::Identity => page,
            Encoding::Gzip => self.compressed.get_or_insert_with(|| encoding.encode(page)).clone(),
        })
    }
}

impl SharedPage {
    /// Returns the page that `build` creates, or one that was begun after this call, in this encoding.
    ///
    /// # Errors
    /// The errors of `build`.
    pub(crate) async fn get(
        &self,
        encoding: Encoding,
        build: impl FnOnce() -> Result<String, fmt::Error> + Send + 'static,
    ) -> Result<Bytes, fmt::Error> {
        let number = self.requests.fetch_add(1, Ordering::SeqCst) + 1;
        let mut last = Arc::clone(&self.last).lock_owned().await;
        let is_current = last.responses >= number;
        if !is_current {
            tokio::time::sleep_until(last.pause_until.into()).await;
        } else if encoding == Encoding::Identity || last.compressed.is_some() {
            return last.encoded(encoding);
        }
        let responses = self.requests.load(Ordering::SeqCst);
        // The thread holds the lock, so there is only one even if the clients disconnect.
        let building = tokio::task::spawn_blocking(move || {
            let begun = Instant::now();
            if !is_current {
                *last =
                    Last { page: build().map(Bytes::from), compressed: None, responses, pause_until: begun };
            }
            let page = last.encoded(encoding);
            let took: Duration = begun.elapsed();
            last.pause_until = last.pause_until.max(begun) + took + (took * PAUSE).min(MAX_PAUSE);
            page
        });
        building.await.unwrap_or(Err(fmt::Error))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use futures_util::future::join_all;

    use super::*;

    #[tokio::test]
    async fn a_page_is_built_once_for_all_that_wait() {
        let (page, built) = (SharedPage::default(), Arc::new(AtomicUsize::new(0)));
        let get = || {
            let built = Arc::clone(&built);
            page.get(Encoding::Identity, move || Ok((built.fetch_add(1, Ordering::SeqCst) + 1).to_string()))
        };
        assert_eq!(get().await.unwrap(), "1");
        assert_eq!(get().await.unwrap(), "2", "a page is never older than its request");
        let pages = join_all((0..100).map(|_| get())).await;
        assert!(pages.into_iter().all(|page| page.is_ok()));
        assert!(built.load(Ordering::SeqCst) <= 4, "one for the first request, and one for all others");
    }

    #[tokio::test]
    async fn requests_that_share_a_page_get_their_own_encoding() {
        let page = SharedPage::default();
        for text in ["old", "new"] {
            let encodings = [Encoding::Identity, Encoding::Identity, Encoding::Gzip].repeat(2);
            let get = |encoding: &Encoding| page.get(*encoding, || Ok(text.to_owned()));
            for (encoding, found) in encodings.iter().zip(join_all(encodings.iter().map(get)).await) {
                assert_eq!(found.unwrap(), encoding.encode(text.into()));
            }
        }
    }
}
