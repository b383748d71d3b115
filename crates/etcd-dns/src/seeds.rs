//! Lists the peer URLs in the records, for a member that asks each of them who is there.

use etcd_net::Resolver;

use crate::error::DnsError;
use crate::members::Options;
use crate::service::{PEERS, record_name, url, with_suffix};
use crate::target::look_up;

/// Returns the URLs of all targets of both peer services, sorted. It makes one attempt, within the timeouts of
/// `resolver`, and uses only the domain and the suffix of `options`.
///
/// Unlike [`find_members`](crate::find_members), it resolves no target and does not look for this member. A target
/// without an address is in the result.
///
/// # Errors
/// [`DnsError::NothingFound`] if neither service has records.
pub async fn find_seeds(options: &Options, resolver: &Resolver) -> Result<Vec<String>, DnsError> {
    let (mut seeds, mut causes) = (Vec::new(), Vec::new());
    for (service, scheme) in PEERS {
        let name = record_name(&with_suffix(service, &options.suffix), &options.domain);
        match look_up(&name, resolver).await {
            Ok(targets) => seeds.extend(targets.iter().map(|target| url(scheme, &target.host, target.port))),
            Err(cause) => causes.push(cause.to_string()),
        }
    }
    seeds.sort_unstable();
    seeds.dedup();
    if seeds.is_empty() { Err(DnsError::NothingFound { causes }) } else { Ok(seeds) }
}
