//! The `etcd` binary: parses the command line, sets up logging, runs a member, and handles signals.
#![expect(clippy::print_stderr, reason = "a command-line program")]

mod allocator;

use std::ffi::OsString;
use std::io::{ErrorKind, Write as _};
use std::process::ExitCode;

use etcd_config::help::Versions;
use etcd_config::{Config, Failure, Invocation, LogFormat, LogLevel, Notice, help};
use etcd_server::{API_VERSION, ExitReason, cores, default_host, log_settings};
use etcd_telemetry::logging::{self, Format, LogError, Output, Rotation};
use etcd_telemetry::profiles;
use tokio::signal::unix::{SignalKind, signal};
use tracing::level_filters::LevelFilter;
use tracing::{error, info, warn};

/// The number of cores per thread of the main runtime, which serves peers and periodic tasks. Clients have threads of
/// their own. There are few peers and their messages are batched, so more threads would only wake each other.
const CORES_A_THREAD: usize = 4;
const MAX_THREADS: usize = 4;

const VERSIONS: Versions<'_> = Versions {
    etcd: API_VERSION,
    own: env!("CARGO_PKG_VERSION"),
    commit: env!("ETCD_COMMIT"),
    compiler: env!("ETCD_COMPILER"),
    platform: PLATFORM,
};

/// The platform in Go's notation.
const PLATFORM: &str = if cfg!(target_arch = "aarch64") { "linux/arm64" } else { "linux/amd64" };

fn main() -> ExitCode {
    let mut arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    if arguments.len() > 1 && arguments[0] == "config" && arguments[1] == "check" {
        arguments.drain(..2);
        if let Some(exit_code) = check(arguments.clone()) {
            return exit_code;
        }
    }
    if arguments.first().is_some_and(|word| etcd_proxy::is_command(word)) {
        let start_log = |level| logging::init(level, Format::Json, &[Output::Stderr]);
        let start_profiles = || Some(etcd_http::Routes(profiles::router()));
        return ExitCode::from(etcd_proxy::run(arguments, start_log, start_profiles, shutdown_signal()));
    }
    match etcd_config::parse(arguments, std::env::vars_os()) {
        Ok(Invocation::PrintHelp(text)) => print(&text),
        Ok(Invocation::PrintVersion) => print(&help::version(VERSIONS)),
        Ok(Invocation::Run(config, notices)) => run(*config, &notices),
        Err(failure) => refuse(&failure),
    }
}

/// Checks a configuration. Returns `None` if the arguments request the help or the version.
fn check(arguments: Vec<OsString>) -> Option<ExitCode> {
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(failure) => {
            eprintln!("etcd: cannot start the runtime: {failure}");
            return Some(ExitCode::FAILURE);
        }
    };
    let report = runtime.block_on(etcd_server::check::check(arguments, std::env::vars_os()))?;
    let printed = print(&report.output);
    eprint!("{}", report.errors);
    Some(if report.exit_code == 0 { printed } else { ExitCode::from(report.exit_code) })
}

/// Prints to standard output. A closed pipe is not an error: programs such as `head` stop reading early.
fn print(text: &str) -> ExitCode {
    match std::io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => ExitCode::FAILURE,
        _ => ExitCode::SUCCESS,
    }
}

fn refuse(failure: &Failure) -> ExitCode {
    for error in &failure.errors {
        eprintln!("etcd: {error}");
    }
    if failure.usage {
        eprintln!("{}", help::USAGE);
    }
    ExitCode::from(failure.exit_code)
}

fn run(mut config: Config, notices: &[Notice]) -> ExitCode {
    if let Err(failure) = etcd_failpoints::start() {
        eprintln!("etcd: {failure}");
        return ExitCode::FAILURE;
    }
    let logging = outputs(&config)
        .and_then(|outputs| logging::init(level(config.log_level), format(config.log_format), &outputs));
    if let Err(failure) = logging {
        eprintln!("etcd: {failure}");
        return ExitCode::FAILURE;
    }
    for notice in notices {
        if notice.is_warning() {
            warn!("{notice}");
        } else {
            info!("{notice}");
        }
    }
    let host = default_host();
    if let Some(host) = config.update_default_cluster_from_name(host.as_deref()) {
        info!(host, "detected default host for advertise");
    }
    if let Err(error) =
        std::thread::Builder::new().name("memory".into()).spawn(allocator::return_unused_memory)
    {
        warn!(%error, "cannot start the thread that returns unused memory");
    }
    let threads = cores().div_ceil(CORES_A_THREAD).min(MAX_THREADS);
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build();
    let runtime = match runtime {
        Ok(runtime) => runtime,
        Err(failure) => {
            eprintln!("etcd: cannot start the runtime: {failure}");
            return ExitCode::FAILURE;
        }
    };
    runtime.block_on(serve(&config))
}

async fn serve(config: &Config) -> ExitCode {
    log_settings(config, VERSIONS);
    let reason = match Box::pin(etcd_server::run(config, shutdown_signal())).await {
        Ok(reason) => reason,
        Err(failure) => {
            error!(error = %failure, "failed to start etcd");
            for line in failure.lines() {
                eprintln!("{line}");
            }
            return ExitCode::FAILURE;
        }
    };
    match reason {
        ExitReason::Stopped => ExitCode::SUCCESS,
        ExitReason::Removed => {
            warn!("the member has been permanently removed from the cluster");
            warn!(data_dir = %config.data_dir.display(), "data-dir used by this member must be removed");
            eprintln!("etcd: the member has been permanently removed from the cluster");
            ExitCode::SUCCESS
        }
        ExitReason::Fault(fault) => fail(&fault.to_string()),
        ExitReason::Failed(reason) => fail(&reason),
    }
}

fn fail(reason: &str) -> ExitCode {
    error!(error = reason, "etcd stops");
    eprintln!("etcd: {reason}");
    ExitCode::FAILURE
}

/// Completes when the process receives SIGTERM or SIGINT.
async fn shutdown_signal() {
    let (Ok(mut terminate), Ok(mut interrupt)) =
        (signal(SignalKind::terminate()), signal(SignalKind::interrupt()))
    else {
        error!("cannot listen for signals; only SIGKILL will stop this process");
        return std::future::pending().await;
    };
    let name = tokio::select! {
        _ = terminate.recv() => "terminated",
        _ = interrupt.recv() => "interrupt",
    };
    info!(signal = name, "received signal; shutting down");
}

const fn level(level: LogLevel) -> LevelFilter {
    match level {
        LogLevel::Debug => LevelFilter::DEBUG,
        LogLevel::Info => LevelFilter::INFO,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Error | LogLevel::Panic | LogLevel::Fatal => LevelFilter::ERROR,
    }
}

const fn format(format: LogFormat) -> Format {
    match format {
        LogFormat::Json => Format::Json,
        LogFormat::Console => Format::Console,
    }
}

fn outputs(config: &Config) -> Result<Vec<Output>, LogError> {
    let rotation =
        config.enable_log_rotation.then(|| Rotation::parse(&config.log_rotation_config_json)).transpose()?;
    let outputs = config.log_outputs.iter().map(|output| match (output.as_str(), &rotation) {
        ("default" | "stderr", _) => Output::Stderr,
        ("stdout", _) => Output::Stdout,
        ("systemd/journal", _) => Output::Journal,
        (path, None) => Output::File(path.into()),
        (path, Some(rotation)) => Output::Rotated(path.into(), rotation.clone()),
    });
    Ok(outputs.collect())
}
