//! The targets of SRV records.

use etcd_net::{LookupError, Resolver};
use hickory_resolver::proto::rr::{RData, Record};

/// Maximum number of records in an answer. No cluster has that many members.
const MAX_TARGETS: usize = 1024;

/// The target of an SRV record.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Target {
    /// Lower values are used first.
    pub priority: u16,
    /// Host name, without the final dot.
    pub host: String,
    /// Port of the service.
    pub port: u16,
    /// Share of the load among targets with the same priority.
    pub weight: u16,
}

/// Returns the SRV records of `name`, sorted.
///
/// # Errors
/// If the lookup fails, or as [`targets`].
pub(crate) async fn look_up(name: &str, resolver: &Resolver) -> Result<Vec<Target>, LookupError> {
    targets(name, &resolver.services(name).await?)
}

/// Returns the SRV records in `records`, sorted. Host names stay in ASCII as in Go, because member ids are
/// derived from them.
///
/// # Errors
/// If there are no records or too many, or if a target is not a valid host name.
/// # Source
/// Go `net/lookup.go`, `LookupSRV`.
pub(crate) fn targets(name: &str, records: &[Record]) -> Result<Vec<Target>, LookupError> {
    let mut targets: Vec<Target> = records
        .iter()
        .filter_map(|record| match &record.data {
            RData::SRV(srv) => Some(Target {
                priority: srv.priority,
                host: srv.target.to_ascii().trim_end_matches('.').to_owned(),
                port: srv.port,
                weight: srv.weight,
            }),
            _ => None,
        })
        .collect();
    targets.sort();
    targets.dedup();
    let refused = |reason: String| Err(LookupError::new(name, reason));
    if targets.is_empty() {
        return refused("no such host".to_owned());
    }
    if targets.len() > MAX_TARGETS {
        return refused(format!("{} records, more than {MAX_TARGETS}", targets.len()));
    }
    if !targets.iter().all(|target| is_host_name(&target.host)) {
        return refused("DNS response contained records which contain invalid names".to_owned());
    }
    Ok(targets)
}

/// Returns whether the name has only letters, digits, hyphens, underscores and dots, so that it is safe in a
/// URL and in a list of URLs.
fn is_host_name(host: &str) -> bool {
    !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

#[cfg(test)]
mod tests {
    use hickory_resolver::proto::rr::Name;
    use hickory_resolver::proto::rr::rdata::SRV;

    use super::*;

    fn record(labels: &[&[u8]]) -> Record {
        let target = Name::from_labels(labels.iter().copied()).unwrap();
        Record::from_rdata(Name::root(), 60, RData::SRV(SRV::new(0, 0, 2380, target)))
    }

    #[test]
    fn targets_are_names_of_hosts_in_ascii() {
        for (labels, expected) in [
            (&[b"infra0", b"example" as &[u8]] as &[&[u8]], Ok("infra0.example")),
            (&[b"xn--bcher-kva", b"example"], Ok("xn--bcher-kva.example")),
            (&[b"kv_0", b"my_net"], Ok("kv_0.my_net")),
            (&[b"_a-1"], Ok("_a-1")),
            (&[b"a", b"b:1,c=http://d"], Err("invalid names")),
            (&[b"b\xc3\xbc"], Err("invalid names")),
            (&[b"a\nb"], Err("invalid names")),
            (&[], Err("invalid names")),
        ] {
            let found = targets("_etcd-server._tcp.example", &[record(labels)]);
            match (found, expected) {
                (Ok(found), Ok(host)) => assert_eq!(found[0].host, host),
                (Err(error), Err(reason)) => assert!(error.reason.contains(reason), "{error}"),
                (found, _) => panic!("{labels:?}: {found:?}"),
            }
        }
        assert_eq!(targets("x", &[]).unwrap_err().reason, "no such host");
    }
}
