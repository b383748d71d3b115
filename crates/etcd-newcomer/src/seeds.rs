//! The seeds: the members that a newcomer asks for its cluster.

use etcd_bootstrap::{BootstrapError, Mechanism};
use etcd_discovery::{DiscoveryError, Seeker, seeds_v2, seeds_v3};
use etcd_membership::UrlsMap;

/// The maximum number of seeds. All of them are probed at once, several times a second.
const MAX_SEEDS: usize = 64;

/// The source of the seeds.
#[derive(Debug, Clone)]
pub struct SeedSource {
    mechanism: Mechanism,
    /// The seeds of a static list, or of a discovery token that was read. DNS is asked in each round.
    known: Vec<String>,
}

impl SeedSource {
    /// Creates the source. Only [`Mechanism::Static`] uses `initial_cluster`, and ignores the names in it.
    ///
    /// # Errors
    /// If the list is needed, and is not valid.
    pub fn new(mechanism: Mechanism, initial_cluster: &str) -> Result<Self, BootstrapError> {
        let known = match mechanism {
            Mechanism::Static => {
                urls(&initial_cluster.parse().map_err(|cause| BootstrapError::InitialCluster { cause })?)
            }
            _ => Vec::new(),
        };
        Ok(Self { mechanism, known })
    }

    /// Returns whether the seeds are in a discovery token.
    pub(crate) const fn has_token(&self) -> bool {
        matches!(self.mechanism, Mechanism::DiscoveryV2(_) | Mechanism::DiscoveryV3(_))
    }

    /// Waits until the discovery token is full, and keeps its seeds. Returns whether it was used without `seeker`.
    /// Returns `false` at once if there is no token.
    pub(crate) async fn read_token(&mut self, seeker: Seeker<'_>) -> Result<bool, DiscoveryError> {
        let seeds = match &self.mechanism {
            Mechanism::DiscoveryV2(service) => seeds_v2(service, seeker).await?,
            Mechanism::DiscoveryV3(service) => seeds_v3(service, seeker).await?,
            _ => return Ok(false),
        };
        self.known = urls(&seeds.members);
        Ok(!seeds.has_seeker)
    }

    /// Returns the URLs of the current seeds, or the reason why they are not known.
    pub(crate) async fn list(&self) -> Result<Vec<String>, String> {
        let seeds = match &self.mechanism {
            Mechanism::Dns { options, resolver } => {
                let found = etcd_dns::find_seeds(options, resolver).await;
                found.map_err(|error| error.to_string())?
            }
            _ => self.known.clone(),
        };
        if seeds.len() > MAX_SEEDS {
            return Err(format!("there are {}, and the limit is {MAX_SEEDS}", seeds.len()));
        }
        Ok(seeds)
    }
}

/// Each URL is a seed. Two URLs with one name may lead to two members, and neither must hide the other.
fn urls(members: &UrlsMap) -> Vec<String> {
    members.iter().flat_map(|(_, urls)| urls.to_strings()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn urls_with_one_name_are_separate_seeds() {
        let source = SeedSource::new(Mechanism::Static, "a=http://h1:1,a=http://h2:1,b=http://h3:1").unwrap();
        assert_eq!(source.list().await.unwrap(), ["http://h1:1", "http://h2:1", "http://h3:1"]);
    }
}
