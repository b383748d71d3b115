//! `etcdctl console`: serves a page about the cluster on a loopback port, for a browser on this machine.
//!
//! The page sends its requests to this process, which calls the cluster with the user's credentials. Only
//! the usage needs a call that Go's etcd does not have. Other people and sites have no access: the port is on
//! loopback, `access` rejects requests from other sites, and each call needs the token from the printed URL.

mod access;
mod assets;
mod bytes64;
mod changes;
mod history;
mod http_error;
mod key;
mod leases;
mod monitor;
mod overview;
mod routes;
mod tree;
mod usage;
mod write;

use std::net::Ipv4Addr;

use clap::Args;
use etcd_cli::{Code, Failure, screen};
use tokio::net::TcpListener;

use crate::commands::signals::Signals;
use crate::context::Context;
use access::Access;

/// Show the cluster and its keys in a browser
///
/// Prints the URL of a page that only this machine can open, and serves it until Ctrl-C. The page shows
/// members, problems, keys, leases and what fills the database. It uses the credentials of this command, and
/// it cannot change anything without --allow-writes.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Port of the page on 127.0.0.1; 0 selects a free port
    #[arg(long, default_value_t = 0)]
    port: u16,
    /// Allow the page to change and delete keys
    #[arg(long)]
    allow_writes: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let client = context.client_after_login_attempt().await?;
    let mut signals = Signals::catch()?;
    let refused =
        |error| Failure::new(Code::Error, format!("cannot listen on 127.0.0.1:{}: {error}", arguments.port));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, arguments.port)).await.map_err(refused)?;
    let port = listener.local_addr().map_err(refused)?.port();
    let access = Access::new(port);
    screen::print_line(access.address())?;
    screen::warn("Open it in a browser on this machine. Press Ctrl-C to stop.");
    let router = routes::router(client, access, arguments.allow_writes);
    tokio::select! {
        ended = async { axum::serve(listener, router).await } => ended.map_err(|error| Failure::new(Code::Error, error)),
        () = signals.next() => Ok(()),
    }
}
