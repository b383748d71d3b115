//! Finds the addresses and other records of names.

mod config;
mod exchange;
mod hosts;
mod order;
mod search;
#[cfg(test)]
mod tests;

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use hickory_resolver::proto::rr::{Name, RData, Record, RecordType};

use crate::address::{Address, literal};
use crate::describe;
use crate::wait::{START_LIMIT, wait_for};
use config::{Config, Source};

/// Resolves names with `/etc/hosts` and name servers, in the order of `/etc/nsswitch.conf`.
///
/// The files are read for each lookup, and may be missing. A lookup takes at most 30 s, and can be cancelled.
///
/// # Source
/// Go `net/dnsclient_unix.go`, which the releases of etcd use.
#[derive(Debug, Clone)]
pub struct Resolver {
    /// The directory of the files.
    directory: PathBuf,
    /// Replaces `resolv.conf` and `nsswitch.conf`.
    config: Option<Config>,
}

/// The name server is not `host:port`, or its host cannot be resolved.
#[derive(Debug, thiserror::Error)]
#[error("invalid name server {server:?}: {reason}")]
pub struct ResolverError {
    server: String,
    reason: String,
}

/// A failed lookup, with Go's texts.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("lookup {name}: {reason}")]
pub struct LookupError {
    /// The name that was looked up, without a final dot.
    pub name: String,
    /// `no such host`, `i/o timeout`, `server misbehaving`, or a rarer reason.
    pub reason: String,
}

impl LookupError {
    /// Creates the error for a name.
    pub fn new(name: &str, reason: impl ToString) -> Self {
        Self { name: name.trim_end_matches('.').to_owned(), reason: reason.to_string() }
    }
}

impl Resolver {
    /// Creates a resolver with the system's configuration.
    pub fn system() -> Self {
        Self { directory: "/etc".into(), config: None }
    }

    /// Creates a resolver that uses `/etc/hosts` and one name server, given as `host:port`.
    ///
    /// # Errors
    /// If the address is invalid, or the system cannot resolve its host.
    pub async fn at(server: &str) -> Result<Self, ResolverError> {
        let invalid = |reason: String| ResolverError { server: server.to_owned(), reason };
        let address = server.parse::<Address>().map_err(|error| invalid(error.to_string()))?;
        let servers = Self::system().resolve(&address).await.map_err(|error| invalid(error.to_string()))?;
        Ok(Self { config: Some(Config::with_servers(servers)), ..Self::system() })
    }

    /// Returns the socket addresses of a host and port, best first. The list is not empty.
    ///
    /// # Errors
    /// If the host has no address, or no name server answers.
    pub async fn resolve(&self, address: &Address) -> Result<Vec<SocketAddr>, LookupError> {
        let (host, port) = (address.host(), address.port());
        let mut found = match literal(host, port) {
            // A wildcard means this machine, also if the server only listens for IPv4.
            Some(Ok(any)) if any.ip() == Ipv6Addr::UNSPECIFIED => {
                vec![any, (Ipv4Addr::UNSPECIFIED, 0).into()]
            }
            Some(parsed) => vec![parsed.map_err(|error| LookupError::new(host, describe(&error)))?],
            None if host.is_empty() => loopback(),
            // The future of a lookup is large, and many callers never need it.
            None => order::sort(Box::pin(self.look_up(host)).await?),
        };
        found.iter_mut().for_each(|address| address.set_port(port));
        Ok(found)
    }

    /// Resolves a host at the start of a program: waits up to [`START_LIMIT`] until it has an address.
    ///
    /// # Errors
    /// The error of the last lookup.
    pub async fn wait_for(&self, address: &Address) -> Result<Vec<SocketAddr>, LookupError> {
        wait_for("a name to resolve", START_LIMIT, |_| true, || self.resolve(address)).await
    }

    /// Returns the SRV records of `name`, in the order of the response. The list is not empty.
    ///
    /// # Errors
    /// If there is no record, or no name server answers.
    pub async fn services(&self, name: &str) -> Result<Vec<Record>, LookupError> {
        Box::pin(search::search(&self.config(name).await?, name, &[RecordType::SRV])).await
    }

    /// Returns all names of an address, without final dots: those of the hosts file, or else its PTR records.
    ///
    /// # Errors
    /// If it has no name, or no name server answers.
    pub async fn names(&self, ip: IpAddr) -> Result<Vec<String>, LookupError> {
        let (ip, text) = (ip.to_canonical(), ip.to_canonical().to_string());
        let config = self.config(&text).await?;
        let mut error = LookupError::new(&text, exchange::Failure::NoSuchHost);
        for source in &config.sources {
            let found = match source {
                Source::Files => hosts::names(&self.read("hosts", &text).await?, ip),
                Source::Dns => {
                    match Box::pin(search::search(&config, &Name::from(ip).to_ascii(), &[RecordType::PTR]))
                        .await
                    {
                        Ok(records) => records.iter().filter_map(name_of).collect(),
                        Err(failed) => {
                            error.reason = failed.reason;
                            continue;
                        }
                    }
                }
            };
            if !found.is_empty() {
                return Ok(found);
            }
        }
        Err(error)
    }

    async fn look_up(&self, host: &str) -> Result<Vec<SocketAddr>, LookupError> {
        let config = self.config(host).await?;
        let mut error = LookupError::new(host, exchange::Failure::NoSuchHost);
        for source in &config.sources {
            let found = match source {
                Source::Files => hosts::find(&self.read("hosts", host).await?, host),
                // A name server must not decide where this name leads (RFC 6761, section 6.3).
                Source::Dns if hosts::is_localhost(host) => continue,
                Source::Dns => {
                    match search::search(&config, host, &[RecordType::A, RecordType::AAAA]).await {
                        Ok(records) => records.iter().filter_map(address_of).collect(),
                        Err(failed) => {
                            error = failed;
                            continue;
                        }
                    }
                }
            };
            if !found.is_empty() {
                return Ok(found);
            }
        }
        if hosts::is_localhost(host) { Ok(loopback()) } else { Err(error) }
    }

    async fn config(&self, name: &str) -> Result<Config, LookupError> {
        match &self.config {
            Some(config) => Ok(config.clone()),
            None => Ok(Config::parse(
                &self.read("resolv.conf", name).await?,
                &self.read("nsswitch.conf", name).await?,
            )),
        }
    }

    /// Reads a file for the lookup of `name`. As in Go, a file that is missing or forbidden counts as empty.
    async fn read(&self, file: &str, name: &str) -> Result<String, LookupError> {
        use io::ErrorKind::{IsADirectory, NotFound, PermissionDenied};
        let path = self.directory.join(file);
        match tokio::fs::read(&path).await {
            Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
            Err(error) if matches!(error.kind(), NotFound | PermissionDenied | IsADirectory) => {
                Ok(String::new())
            }
            Err(error) => {
                Err(LookupError::new(name, format!("open {}: {}", path.display(), describe(&error))))
            }
        }
    }
}

fn loopback() -> Vec<SocketAddr> {
    vec![(Ipv4Addr::LOCALHOST, 0).into(), (Ipv6Addr::LOCALHOST, 0).into()]
}

fn name_of(record: &Record) -> Option<String> {
    let RData::PTR(name) = &record.data else { return None };
    let text = name.0.to_ascii();
    // A label with a dot or another special character is escaped, and must not match the end of another name.
    (!text.contains('\\')).then(|| text.trim_end_matches('.').to_owned())
}

fn address_of(record: &Record) -> Option<SocketAddr> {
    let ip = match &record.data {
        RData::A(ip) => IpAddr::V4(ip.0),
        RData::AAAA(ip) => ip.0.to_canonical(),
        _ => return None,
    };
    Some((ip, 0).into())
}
