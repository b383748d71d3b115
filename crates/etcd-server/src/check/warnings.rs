//! Warnings about valid configurations that are often an error.

use std::net::IpAddr;
use std::time::Duration;

use etcd_config::{ClusterState, Config};
use etcd_convert::Location;
use etcd_membership::{Url, Urls, UrlsMap};
use etcd_replica::Quota;

use crate::check::disk::MeasuredDisk;

/// The maximum duration of a sync that etcd's documentation recommends.
const SLOW_SYNC: Duration = Duration::from_millis(10);

/// A warning, and the recommended change.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Warning {
    pub(super) problem: String,
    pub(super) hint: String,
}

/// Returns all warnings. Some are only relevant at the first start.
pub(super) fn find(config: &Config, is_first_start: bool, disk: &MeasuredDisk) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let mut add = |problem: String, hint: &str| warnings.push(Warning { problem, hint: hint.to_owned() });
    for (listen, advertised, flag, sources) in [
        (&config.listen_client_urls, &config.advertise_client_urls, "advertise-client-urls", "clients"),
        (
            &config.listen_peer_urls,
            &config.initial_advertise_peer_urls,
            "initial-advertise-peer-urls",
            "members",
        ),
    ] {
        if let Some(url) = advertised.iter().find(|url| is_everywhere(url)) {
            add(
                format!("--{flag} has {url}, which is not an address to connect to"),
                &format!("set it to an address at which {sources} can reach this member"),
            );
        }
        let is_public = listen.iter().any(|url| !is_local(url));
        if let Some(url) = first_if_all(advertised, is_local).filter(|_| is_public) {
            add(
                format!("--{flag} is {url}: {sources} on other machines would connect to their own machine"),
                &format!("set it to an address at which {sources} can reach this member"),
            );
        }
    }
    let plain = config.listen_client_urls.iter().chain(config.listen_client_http_urls.iter());
    if let Some(url) = plain.clone().find(|url| !is_local(url) && !url.scheme().is_tls()) {
        add(
            format!("clients connect to {url} without TLS: the network can read keys, values and passwords"),
            "set --cert-file and --key-file, and listen on https",
        );
    }
    let members = config.initial_cluster.parse().map_or(0, |map: UrlsMap| map.len());
    if is_first_start
        && !config.has_autopilot()
        && config.initial_cluster_state == ClusterState::New
        && members > 0
        && members.is_multiple_of(2)
    {
        add(
            format!("{members} members tolerate only as many failures as {}", members - 1),
            "start an odd number of members",
        );
    }
    disks(config, disk, &mut add);
    warnings
}

fn disks(config: &Config, disk: &MeasuredDisk, add: &mut impl FnMut(String, &str)) {
    let directory = config.data_dir.display();
    if disk.is_memory {
        add(
            format!("--data-dir {directory} is in memory: all data is lost when the machine restarts"),
            "choose a directory on a disk",
        );
    }
    if let (Some(space), Some(quota)) = (disk.space, Quota::new(config.quota_backend_bytes).limit())
        && space < quota
    {
        add(
            format!(
                "--data-dir {directory} has space for {} MiB, and the database may grow to {} MiB",
                space >> 20,
                quota >> 20
            ),
            "use a larger disk, or a smaller --quota-backend-bytes: a full disk stops the member",
        );
    }
    if let Some(time) = disk.sync.filter(|time| *time > SLOW_SYNC) {
        add(
            format!(
                "the disk of {} is slow: one sync in ten took more than {} ms",
                Location::new(&config.data_dir, config.wal_dir.as_deref()).wal.display(),
                time.as_millis()
            ),
            "use an SSD that is not shared with busy programs; each write waits for a sync",
        );
    }
}

/// Returns the first URL if all URLs satisfy the condition.
fn first_if_all(urls: &Urls, is_like_this: impl Fn(&Url) -> bool) -> Option<&Url> {
    urls.first().filter(|_| urls.iter().all(is_like_this))
}

/// Returns whether the URL can only be reached from this machine.
fn is_local(url: &Url) -> bool {
    let host = url.host();
    url.scheme().is_unix()
        || host == "localhost"
        || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

fn is_everywhere(url: &Url) -> bool {
    url.host().parse::<IpAddr>().is_ok_and(|address| address.is_unspecified())
}
