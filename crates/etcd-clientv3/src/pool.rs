//! The connections to all endpoints, and the choice between them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use etcd_net::Endpoint;
use futures_util::future::{BoxFuture, Shared};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use parking_lot::{Mutex, RwLock};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use crate::connection::{Connection, uses_tls};
use crate::{Balancing, ConnectError, Settings};

/// The time after which the next endpoint is tried as well.
const HEAD_START: Duration = Duration::from_millis(200);

/// The time for which an endpoint is left alone after an attempt to connect has failed.
pub(crate) const BACKOFF: Duration = Duration::from_millis(100);

/// The endpoints. Each has at most one connection, which all calls share.
pub(crate) struct Pool {
    settings: Arc<Settings>,
    targets: RwLock<Arc<[Arc<Target>]>>,
    /// The endpoint that is tried first, modulo their number.
    next: AtomicUsize,
}

/// An endpoint with its connection.
pub(crate) struct Target {
    pub(crate) endpoint: Endpoint,
    attempt: Mutex<Option<Attempt>>,
    /// The result of the last finished attempt, if it has failed.
    error: Mutex<Option<ConnectError>>,
}

/// An attempt to connect, which all calls share. Its error is the time of the failure.
type Attempt = Shared<BoxFuture<'static, Result<Arc<Connection>, Instant>>>;

impl Pool {
    pub(crate) fn new(settings: Arc<Settings>) -> Self {
        let targets = settings.endpoints.iter().map(|text| Target::new(Endpoint::parse(text))).collect();
        // A random start distributes many clients over all members.
        let next = AtomicUsize::new(rand::random_range(0..settings.endpoints.len().max(1)));
        Self { settings, targets: RwLock::new(targets), next }
    }

    pub(crate) fn targets(&self) -> Arc<[Arc<Target>]> {
        Arc::clone(&self.targets.read())
    }

    pub(crate) fn set_endpoints(&self, endpoints: &[String]) {
        // Two notations of one endpoint share a connection.
        let identity =
            |endpoint: &Endpoint| (endpoint.address().to_owned(), uses_tls(endpoint, &self.settings));
        let mut targets = self.targets.write();
        let mut has_changed = endpoints.len() != targets.len();
        let target = |text: &String| {
            let endpoint = Endpoint::parse(text);
            let known = targets.iter().find(|known| identity(&known.endpoint) == identity(&endpoint));
            has_changed |= known.is_none();
            known.map_or_else(|| Target::new(endpoint), Arc::clone)
        };
        let new = endpoints.iter().map(target).collect();
        *targets = new;
        if has_changed {
            let addresses: Vec<_> = targets.iter().map(|target| target.endpoint.address()).collect();
            info!(endpoints = addresses.join(","), "set etcd endpoints");
        }
    }

    /// Returns the connection for the next call. Returns `None` if all endpoints have failed once.
    pub(crate) async fn connection(&self) -> Option<Arc<Connection>> {
        let targets = self.targets();
        let is_round_robin = self.settings.balancing == Balancing::RoundRobin;
        let first = self.next.fetch_add(usize::from(is_round_robin), Ordering::Relaxed);
        let order = (0..targets.len()).map(|step| first.wrapping_add(step) % targets.len());
        // Round robin skips the endpoints that are not ready. They connect meanwhile.
        for index in order.clone().take(if is_round_robin { targets.len() } else { 1 }) {
            if let Some(Ok(connection)) = targets[index].attempt(&self.settings).peek() {
                return Some(Arc::clone(connection));
            }
        }
        let (index, connection) = self.race(&targets, order).await?;
        if !is_round_robin {
            self.next.store(index, Ordering::Relaxed);
        }
        Some(connection)
    }

    /// Returns the first connection. The next endpoint is tried when one has failed or is silent for a moment.
    async fn race(
        &self,
        targets: &[Arc<Target>],
        mut order: impl Iterator<Item = usize>,
    ) -> Option<(usize, Arc<Connection>)> {
        let mut attempts = FuturesUnordered::new();
        loop {
            if let Some(index) = order.next() {
                attempts.push(async move { (index, targets[index].attempt(&self.settings).await) });
            }
            tokio::select! {
                outcome = attempts.next() => if let (index, Ok(connection)) = outcome? {
                    return Some((index, connection));
                },
                () = sleep(HEAD_START) => {}
            }
        }
    }

    /// Gives up the connection that all calls use, if `has_failed` says so. The next call tries another endpoint
    /// first. Calls that are open go on. Round robin needs none of this.
    pub(crate) fn fail_over(&self, has_failed: impl FnOnce(&Arc<Connection>) -> bool) {
        let (targets, current) = (self.targets(), self.next.load(Ordering::Relaxed));
        if self.settings.balancing == Balancing::RoundRobin || targets.is_empty() {
            return;
        }
        let mut attempt = targets[current % targets.len()].attempt.lock();
        if connection_of(attempt.as_ref()).is_some_and(has_failed) {
            *attempt = None;
            self.next.store(current + 1, Ordering::Relaxed);
        }
    }

    /// Returns why the endpoints cannot be reached. The list is empty if one of them is connected.
    pub(crate) fn errors(&self) -> Vec<ConnectError> {
        let targets = self.targets();
        let is_open = |target: &Arc<Target>| {
            connection_of(target.attempt.lock().as_ref()).is_some_and(|connection| !connection.is_closed())
        };
        if targets.iter().any(is_open) {
            return Vec::new();
        }
        targets.iter().filter_map(|target| target.error.lock().clone()).collect()
    }
}

fn connection_of(attempt: Option<&Attempt>) -> Option<&Arc<Connection>> {
    attempt?.peek()?.as_ref().ok()
}

impl Target {
    fn new(endpoint: Endpoint) -> Arc<Self> {
        Arc::new(Self { endpoint, attempt: Mutex::new(None), error: Mutex::new(None) })
    }

    /// Returns the current attempt. Starts a new one if the connection has ended, or the backoff is over.
    fn attempt(self: &Arc<Self>, settings: &Arc<Settings>) -> Attempt {
        let mut attempt = self.attempt.lock();
        attempt.take_if(|attempt| match attempt.peek() {
            None => false,
            Some(Ok(connection)) => connection.is_closed(),
            Some(Err(failed_at)) => failed_at.elapsed() >= BACKOFF,
        });
        let start = || {
            let attempt = Arc::clone(self).connect(Arc::clone(settings)).boxed().shared();
            // It goes on if its call is dropped, or finds another endpoint.
            tokio::spawn(attempt.clone());
            attempt
        };
        attempt.get_or_insert_with(start).clone()
    }

    async fn connect(self: Arc<Self>, settings: Arc<Settings>) -> Result<Arc<Connection>, Instant> {
        let endpoint = self.endpoint.address();
        match Connection::open(&self.endpoint, &settings).await {
            Ok(connection) => {
                if self.error.lock().take().is_some() {
                    info!(endpoint, "connected to the member again");
                }
                Ok(Arc::new(connection))
            }
            Err(reason) => {
                let error = ConnectError { endpoint: self.endpoint.to_string(), reason: reason.clone() };
                if self.error.lock().replace(error).is_none() {
                    warn!(endpoint, reason, "cannot connect to a member");
                }
                Err(Instant::now())
            }
        }
    }
}
