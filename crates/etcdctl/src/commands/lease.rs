//! `etcdctl lease`

use clap::{Args, Subcommand};
use etcd_cli::{Code, Failure, go, screen};
use etcd_clientv3::{KeepAlive, calls};
use etcd_proto::etcdserverpb::{
    LeaseGrantRequest, LeaseLeasesRequest, LeaseRevokeRequest, LeaseTimeToLiveRequest,
};

use super::{lease_id, none, one};
use crate::context::Context;
use crate::failure::with_code;
use crate::output::Reply;

/// Grant, renew and revoke leases
///
/// A key that is attached to a lease is deleted when the lease expires. Lease ids are hexadecimal.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Grant a lease with a TTL in seconds
    #[command(override_usage = "etcdctl lease grant [OPTIONS] SECONDS")]
    Grant {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Revoke a lease, and delete its keys
    #[command(override_usage = "etcdctl lease revoke [OPTIONS] ID")]
    Revoke {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Print the remaining time of a lease
    #[command(name = "timetolive", override_usage = "etcdctl lease timetolive [OPTIONS] ID")]
    TimeToLive {
        #[arg(hide = true)]
        words: Vec<String>,
        /// Also print the keys of the lease
        #[arg(long)]
        keys: bool,
    },
    /// List all leases
    #[command(override_usage = "etcdctl lease list [OPTIONS]")]
    List {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Renew a lease repeatedly
    #[command(override_usage = "etcdctl lease keep-alive [OPTIONS] ID")]
    KeepAlive {
        #[arg(hide = true)]
        words: Vec<String>,
        /// Renew it only once
        #[arg(long)]
        once: bool,
    },
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    match arguments.command {
        Command::Grant { words } => grant(context, &words).await,
        Command::Revoke { words } => revoke(context, &words).await,
        Command::TimeToLive { words, keys } => {
            let id = lease_id(one(&words, "lease timetolive command needs lease ID as argument")?)?;
            let request = LeaseTimeToLiveRequest { id, keys };
            let client = context.client().await?;
            let response = client.call_without_limit(&calls::LEASE_TIME_TO_LIVE, request).await;
            let response = response.map_err(with_code(Code::BadConnection))?;
            context.show(&Reply::LeaseTimeToLive { response, with_keys: keys })
        }
        Command::List { words } => {
            none(&words, "lease list command accepts no arguments")?;
            let client = context.client().await?;
            let response = client.call_without_limit(&calls::LEASES, LeaseLeasesRequest {}).await;
            context.show(&Reply::Leases(response.map_err(with_code(Code::BadConnection))?))
        }
        Command::KeepAlive { words, once } => keep_alive(context, &words, once).await,
    }
}

async fn grant(context: &Context, words: &[String]) -> Result<(), Failure> {
    let ttl = one(words, "lease grant command needs TTL argument")?;
    let ttl = go::parse_int(ttl, 10).map_err(|reason| Failure::arguments(format!("bad TTL ({reason})")))?;
    let client = context.client().await?;
    let response = client.call(&calls::LEASE_GRANT, LeaseGrantRequest { ttl, id: 0 }).await;
    let response = response.map_err(|error| Failure::from(error).context("failed to grant lease"))?;
    context.show(&Reply::LeaseGranted(response))
}

async fn revoke(context: &Context, words: &[String]) -> Result<(), Failure> {
    let id = lease_id(one(words, "lease revoke command needs 1 argument")?)?;
    let client = context.client().await?;
    let response = client.call(&calls::LEASE_REVOKE, LeaseRevokeRequest { id }).await;
    let response = response.map_err(|error| Failure::from(error).context("failed to revoke lease"))?;
    context.show(&Reply::LeaseRevoked { id, header: response.header })
}

async fn keep_alive(context: &Context, words: &[String], once: bool) -> Result<(), Failure> {
    let id = lease_id(one(words, "lease keep-alive command needs lease ID as argument")?)?;
    let client = context.client().await?;
    if once {
        let response = client.renew(id).await.map_err(with_code(Code::BadConnection))?;
        if response.ttl <= 0 {
            return Err(Failure::new(Code::BadConnection, "etcdserver: requested lease not found"));
        }
        return context.show(&Reply::LeaseRenewed(response));
    }
    let mut renewals = KeepAlive::new(client, id);
    while let Some(response) = renewals.next().await {
        context.show(&Reply::LeaseRenewed(response))?;
    }
    if context.is_simple() {
        screen::print_line(format_args!("lease {id:016x} expired or revoked."))
    } else {
        Ok(())
    }
}
