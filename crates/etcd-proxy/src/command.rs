//! The command lines `etcd gateway` and `etcd grpc-proxy`.

use std::ffi::{OsStr, OsString};
use std::fmt::Display;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use etcd_cli::{Code, CommandLineError, Failure, parse_words, screen, with_go_syntax};
use etcd_http::Routes;
use tracing::level_filters::LevelFilter;
use tracing::{info, warn};

use crate::{gateway, grpc};

#[derive(Debug, Parser)]
#[command(name = "etcd", about = "The proxies of etcd", disable_help_subcommand = true)]
struct CommandLine {
    #[command(subcommand)]
    proxy: Proxy,
}

#[derive(Debug, Subcommand)]
enum Proxy {
    /// Forward TCP connections to the members
    #[command(subcommand)]
    Gateway(Gateway),
    /// Answer the calls of clients, and share them between clients
    #[command(subcommand)]
    GrpcProxy(GrpcProxy),
}

#[derive(Debug, Subcommand)]
enum Gateway {
    /// Start the gateway
    Start(gateway::Flags),
}

#[derive(Debug, Subcommand)]
enum GrpcProxy {
    /// Start the gRPC proxy
    Start(Box<grpc::Flags>),
}

impl Proxy {
    fn log_level(&self) -> LevelFilter {
        match self {
            Self::GrpcProxy(GrpcProxy::Start(flags)) if flags.debug => LevelFilter::DEBUG,
            _ => LevelFilter::INFO,
        }
    }
}

/// Returns whether the first argument of `etcd` names a proxy.
pub fn is_command(word: &OsStr) -> bool {
    word == "gateway" || word == "grpc-proxy"
}

/// Runs a proxy until `shutdown` is ready. Returns the exit code of the process.
///
/// `arguments` begins with the name of the proxy. `start_log` is called after the command line was accepted. For
/// `--enable-pprof`, `start_profiles` returns the pages below `/debug/pprof/`, or `None` if the program has none.
pub fn run<E: Display>(
    arguments: impl IntoIterator<Item = OsString>,
    start_log: impl FnOnce(LevelFilter) -> Result<(), E>,
    start_profiles: impl FnOnce() -> Option<Routes>,
    shutdown: impl Future<Output = ()>,
) -> u8 {
    let outcome = match parse(arguments) {
        Ok(proxy) => start_log(proxy.log_level())
            .map_err(|error| Failure::new(Code::Error, error))
            .and_then(|()| profiles(&proxy, start_profiles))
            .and_then(|profiles| serve(proxy, profiles, shutdown)),
        Err(CommandLineError::Help(text)) => screen::print(text.as_bytes()),
        Err(CommandLineError::Invalid(failure)) => Err(failure),
    };
    outcome.map_or_else(|failure| screen::report(&failure), |()| 0)
}

fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Proxy, CommandLineError> {
    let mut arguments = std::iter::once("etcd".into()).chain(arguments).collect();
    parse_words(with_go_syntax(CommandLine::command()), &mut arguments)
        .and_then(|matches| CommandLine::from_arg_matches(&matches))
        .map(|line| line.proxy)
        .map_err(|error| CommandLineError::from_clap("etcd", &error))
}

fn profiles(proxy: &Proxy, start: impl FnOnce() -> Option<Routes>) -> Result<Option<Routes>, Failure> {
    match proxy {
        Proxy::GrpcProxy(GrpcProxy::Start(flags)) if flags.enable_pprof => {
            let missing = || Failure::new(Code::Error, "--enable-pprof: this program has no profiles");
            start().ok_or_else(missing).map(Some)
        }
        _ => Ok(None),
    }
}

fn serve(proxy: Proxy, profiles: Option<Routes>, shutdown: impl Future<Output = ()>) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::new(Code::Error, format!("cannot start the runtime: {error}")))?;
    let outcome = runtime.block_on(async {
        match proxy {
            Proxy::Gateway(Gateway::Start(flags)) => gateway::run(&flags, shutdown).await,
            Proxy::GrpcProxy(GrpcProxy::Start(flags)) => grpc::run(&flags, profiles, shutdown).await,
        }
    });
    // Open connections end with the process.
    runtime.shutdown_background();
    outcome
}

/// Tells systemd that the proxy accepts connections.
pub(crate) fn notify_ready() {
    match sd_notify::notify(&[sd_notify::NotifyState::Ready]) {
        Ok(()) => info!("notified the init system, if there is one, that the proxy is ready"),
        Err(error) => warn!(%error, "cannot notify the init system"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Source: etcd 3.7.1 `tests/e2e/gateway_test.go` starts the gateway like this.
    #[test]
    fn options_can_stand_before_start() {
        let parsed = |line: &str| format!("{:?}", parse(line.split(' ').map(OsString::from)).expect(line));
        assert_eq!(parsed("gateway --endpoints=a:1 start"), parsed("gateway start --endpoints=a:1"));
        assert_eq!(
            parsed("grpc-proxy --namespace start --debug start"),
            parsed("grpc-proxy start --namespace start --debug")
        );
    }
}
