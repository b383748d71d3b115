//! The members, and the choice of one for each connection.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use etcd_net::{Address, Dialer};
use tokio::io;
use tokio::net::TcpStream;
use tokio::time::sleep;
use tracing::{info, warn};

/// The time limit for one attempt to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The share of an endpoint with weight 1. One with weight 0 has the share 1, so that it is rarely chosen.
const SHARE: u32 = 100;

/// A member that connections can be forwarded to.
#[derive(Debug)]
pub(super) struct Endpoint {
    /// Host and port.
    pub(super) address: Address,
    priority: u16,
    weight: u16,
    has_failed: AtomicBool,
}

impl Endpoint {
    pub(super) const fn new(address: Address, priority: u16, weight: u16) -> Self {
        Self { address, priority, weight, has_failed: AtomicBool::new(false) }
    }

    fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    async fn connect(&self) -> io::Result<TcpStream> {
        Dialer::new(CONNECT_TIMEOUT).dial(&self.address).await
    }
}

/// All endpoints of the gateway.
#[derive(Debug)]
pub(super) struct Endpoints {
    all: Vec<Endpoint>,
    /// The number of choices so far, for round robin.
    turn: AtomicUsize,
}

impl Endpoints {
    pub(super) const fn new(all: Vec<Endpoint>) -> Self {
        Self { all, turn: AtomicUsize::new(0) }
    }

    /// Connects to a member. Endpoints that fail are left out until [`Endpoints::retry`] reaches them again. If all have
    /// failed, each is tried once more, so that a cluster is available as soon as it is back.
    pub(super) async fn connect(&self) -> Option<TcpStream> {
        let mut tried = vec![false; self.all.len()];
        loop {
            let mut candidates: Vec<usize> = (0..self.all.len())
                .filter(|index| !tried[*index] && !self.all[*index].has_failed())
                .collect();
            if candidates.is_empty() {
                candidates = (0..self.all.len()).filter(|index| !tried[*index]).collect();
            }
            let index = self.choose(&candidates, rand::random())?;
            tried[index] = true;
            let endpoint = &self.all[index];
            match endpoint.connect().await {
                Ok(stream) => {
                    if endpoint.has_failed.swap(false, Ordering::Relaxed) {
                        info!(address = %endpoint.address, "activated");
                    }
                    return Some(stream);
                }
                Err(error) => {
                    if !endpoint.has_failed.swap(true, Ordering::Relaxed) {
                        warn!(address = %endpoint.address, %error, "deactivated endpoint");
                    }
                }
            }
        }
    }

    /// Chooses one of the candidates with the lowest priority value: by weight, or in turn if they have no weights.
    ///
    /// # Source
    /// RFC 2782, "Usage rules".
    fn choose(&self, candidates: &[usize], random: u32) -> Option<usize> {
        let first = candidates.iter().map(|index| self.all[*index].priority).min()?;
        let group = || candidates.iter().copied().filter(|index| self.all[*index].priority == first);
        if group().all(|index| self.all[index].weight == 0) {
            let turn = self.turn.fetch_add(1, Ordering::Relaxed);
            return group().nth(turn % group().count());
        }
        let share = |index: usize| (u32::from(self.all[index].weight) * SHARE).max(1);
        let mut rest = random % group().map(share).sum::<u32>();
        group().find(|index| {
            let is_chosen = rest < share(*index);
            rest = rest.saturating_sub(share(*index));
            is_chosen
        })
    }

    /// Tries to reach failed endpoints, each `interval`.
    pub(super) async fn retry(&self, interval: Duration) {
        loop {
            sleep(interval).await;
            for endpoint in self.all.iter().filter(|endpoint| endpoint.has_failed()) {
                match endpoint.connect().await {
                    Ok(_) => {
                        endpoint.has_failed.store(false, Ordering::Relaxed);
                        info!(address = %endpoint.address, "activated");
                    }
                    Err(error) => {
                        let text = "failed to activate endpoint (stay inactive for another interval)";
                        warn!(address = %endpoint.address, %error, "{text}");
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn endpoints(ranks: &[(u16, u16)]) -> Endpoints {
        let endpoint =
            |(priority, weight): &(u16, u16)| Endpoint::new(Address::new("", 0), *priority, *weight);
        Endpoints::new(ranks.iter().map(endpoint).collect())
    }

    #[test]
    fn without_weights_endpoints_take_turns() {
        let endpoints = endpoints(&[(0, 0), (0, 0), (1, 0), (0, 0)]);
        let chosen = || endpoints.choose(&[0, 1, 2, 3], 0).unwrap();
        assert_eq!([chosen(), chosen(), chosen(), chosen()], [0, 1, 3, 0]);
        assert_eq!(endpoints.choose(&[2], 0), Some(2), "only the second priority is left");
        assert_eq!(endpoints.choose(&[], 0), None);
    }

    #[test]
    fn weights_are_shares() {
        let endpoints = endpoints(&[(7, 1), (7, 3), (7, 0), (9, 100)]);
        let mut counts = [0; 4];
        for random in 0..401 {
            counts[endpoints.choose(&[0, 1, 2, 3], random).unwrap()] += 1;
        }
        assert_eq!(counts, [100, 300, 1, 0]);
    }
}
