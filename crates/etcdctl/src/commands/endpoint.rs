//! `etcdctl endpoint`

mod wait;

use std::time::Instant;

use clap::{Args, Subcommand};
use etcd_cli::{Code, Failure, go, screen};
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::{
    AlarmRequest, AlarmType, HashKvRequest, MemberListRequest, RangeRequest, StatusRequest,
};
use futures_util::future::join_all;

use crate::cli::integer;
use crate::context::Context;
use crate::failure::with_code;
use crate::output::{Health, Reply};

/// Print the health, status and hashes of endpoints
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// All members of the cluster instead of those in --endpoints
    #[arg(long, global = true)]
    cluster: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Check that endpoints respond and have no alarm
    Health,
    /// Print version, database size, leader and Raft index of endpoints
    Status,
    /// Print a hash of all keys of endpoints; members with the same data have the same hash
    #[command(name = "hashkv")]
    HashKv {
        /// Hash the keys at this revision; 0 means the current one
        #[arg(long, default_value = "0", value_parser = integer, value_name = "REVISION")]
        rev: i64,
    },
    /// Wait until a cluster with --cluster-size has this size; without --command-timeout, there is no time limit
    Wait {
        /// The number of voters
        #[arg(long, value_parser = clap::value_parser!(u8).range(1..), value_name = "NUMBER")]
        voters: u8,
    },
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let client = context.client_without_login().await?;
    let endpoints = endpoints(context, &client, arguments.cluster).await?;
    match arguments.command {
        Command::Health => health(context, &client, &endpoints).await,
        Command::Status => status(context, &client, &endpoints).await,
        Command::HashKv { rev } => hashes(context, &client, &endpoints, rev).await,
        Command::Wait { voters } => wait::run(context, &client, &endpoints, voters).await,
    }
}

/// Returns the endpoints of the options, or those of all members.
pub(super) async fn endpoints(
    context: &Context,
    client: &Client,
    of_cluster: bool,
) -> Result<Vec<String>, Failure> {
    if !of_cluster {
        return Ok(context.global.endpoints.iter().map(|endpoint| endpoint.trim().to_owned()).collect());
    }
    client.login().await?;
    let members = client.call(&calls::MEMBERS, MemberListRequest { linearizable: true }).await;
    let members = members.map_err(|error| {
        let failure = Failure::from(error);
        let reason = failure.text.unwrap_or_default();
        let text = format!("failed to fetch endpoints from etcd cluster member list: {reason}");
        Failure { text: Some(text), ..failure }
    })?;
    Ok(members.members.into_iter().flat_map(|member| member.client_ur_ls).collect())
}

async fn health(context: &Context, client: &Client, endpoints: &[String]) -> Result<(), Failure> {
    let checks = endpoints.iter().map(|endpoint| check(client.only(endpoint), endpoint));
    let all = join_all(checks).await;
    if context.is_simple() {
        for Health { endpoint, error, .. } in all.iter().filter(|health| !health.error.is_empty()) {
            screen::warn(format_args!("{endpoint} is unhealthy: failed to commit proposal: {error}"));
        }
    }
    let is_well = all.iter().all(|health| health.error.is_empty());
    context.show(&Reply::EndpointHealth(all))?;
    if is_well { Ok(()) } else { Err(Failure::new(Code::Error, "unhealthy cluster")) }
}

/// Checks an endpoint: reads a key, which needs a leader and a quorum, and then the alarms.
async fn check(client: Client, endpoint: &str) -> Health {
    let mut health = Health { endpoint: endpoint.to_owned(), took: String::new(), error: String::new() };
    if let Err(error) = client.login().await {
        health.error = error.to_string();
        return health;
    }
    let begun = Instant::now();
    let request = RangeRequest { key: "health".into(), ..RangeRequest::default() };
    let response = client.call(&calls::RANGE, request).await;
    health.took = go::duration(begun.elapsed());
    match response {
        Err(error) if !error.says("permission denied") => health.error = error.to_string(),
        _ => health.error = alarms(&client).await,
    }
    health
}

/// Returns the alarms as text. It is empty if there are none.
async fn alarms(client: &Client) -> String {
    match client.call(&calls::ALARM, AlarmRequest::default()).await {
        Err(_) => "Unable to fetch the alarm list".to_owned(),
        Ok(response) if response.alarms.is_empty() => String::new(),
        Ok(response) => {
            let names = response.alarms.iter().map(|alarm| match AlarmType::try_from(alarm.alarm) {
                Ok(AlarmType::Nospace) => "NOSPACE ",
                Ok(AlarmType::Corrupt) => "CORRUPT ",
                _ => "UNKNOWN ",
            });
            format!("Active Alarm(s): {}", names.collect::<String>())
        }
    }
}

async fn status(context: &Context, client: &Client, endpoints: &[String]) -> Result<(), Failure> {
    let mut responses = Vec::new();
    for endpoint in endpoints {
        let client = client.only(endpoint);
        client.login().await.map_err(with_code(Code::BadConnection))?;
        match client.call(&calls::STATUS, StatusRequest {}).await {
            Ok(response) => responses.push((endpoint.clone(), response)),
            Err(error) => warn_about("status", endpoint, error),
        }
    }
    let is_complete = responses.len() == endpoints.len();
    context.show(&Reply::EndpointStatus(responses))?;
    if is_complete { Ok(()) } else { Err(Failure::silent(Code::Error as u8)) }
}

async fn hashes(
    context: &Context,
    client: &Client,
    endpoints: &[String],
    revision: i64,
) -> Result<(), Failure> {
    let mut responses = Vec::new();
    let mut failure = None;
    for endpoint in endpoints {
        let client = client.only(endpoint);
        client.login().await.map_err(with_code(Code::BadConnection))?;
        match client.call(&calls::HASH_KV, HashKvRequest { revision }).await {
            Ok(response) => responses.push((endpoint.clone(), response)),
            Err(error) => {
                failure = Some(Failure::new(Code::Error, &error));
                warn_about("hash", endpoint, error);
            }
        }
    }
    context.show(&Reply::EndpointHashes(responses))?;
    failure.map_or(Ok(()), Err)
}

fn warn_about(what: &str, endpoint: &str, error: CallError) {
    let failure = Failure::from(error);
    failure.notes.iter().for_each(screen::warn);
    let reason = failure.text.unwrap_or_default();
    screen::warn(format_args!("Failed to get the {what} of endpoint {endpoint} ({reason})"));
}
