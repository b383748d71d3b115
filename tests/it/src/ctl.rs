//! Runs `etcdctl`.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use crate::{Running, foreign};

/// Runs `etcdctl` (3.4 or later) with fixed endpoints.
#[derive(Debug, Clone)]
pub struct Ctl {
    program: PathBuf,
    endpoints: String,
    options: Vec<String>,
    api: Api,
}

/// The API version of `etcdctl`, which has other commands for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Api {
    V2,
    V3,
}

/// The result of one run of `etcdctl`.
#[derive(Debug, PartialEq, Eq)]
pub struct Reply {
    /// Exit code.
    pub code: Option<i32>,
    /// Standard output.
    pub stdout: String,
    /// Standard error, without the warnings that the client logs as JSON.
    pub stderr: String,
}

impl Ctl {
    /// Creates an `etcdctl` for these client URLs; `None` if it is not installed, see [`foreign`].
    #[must_use]
    pub fn new<S: AsRef<str>>(endpoints: &[S]) -> Option<Self> {
        Some(Self::with_program(foreign("etcdctl")?, endpoints))
    }

    /// The `etcdctl` of this workspace, which supports only the v3 API.
    ///
    /// # Panics
    /// When it is not built.
    #[must_use]
    pub fn ours<S: AsRef<str>>(endpoints: &[S]) -> Self {
        Self::with_program(crate::etcdctl(), endpoints)
    }

    /// Returns another `etcdctl` with the v3 API.
    #[must_use]
    pub fn with_program<S: AsRef<str>>(program: PathBuf, endpoints: &[S]) -> Self {
        Self { program, endpoints: join(endpoints), options: Vec::new(), api: Api::V3 }
    }

    /// Returns the same `etcdctl` with these options before each command, in addition to the earlier ones.
    #[must_use]
    pub fn with_options(&self, options: &[String]) -> Self {
        Self { options: [&self.options[..], options].concat(), ..self.clone() }
    }

    /// Returns the same `etcdctl` with the commands of the v2 API.
    #[must_use]
    pub fn v2(&self) -> Self {
        Self { api: Api::V2, ..self.clone() }
    }

    /// Runs it with these arguments.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn run(&self, arguments: &[&str]) -> Reply {
        self.run_with_input(arguments, "")
    }

    /// Runs it with these arguments and this standard input.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn run_with_input(&self, arguments: &[&str], input: &str) -> Reply {
        self.output(arguments, input).into()
    }

    /// Like [`Ctl::run_with_input`], for output that is not text.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn output(&self, arguments: &[&str], input: &str) -> Output {
        let mut child = self.command(arguments).stderr(Stdio::piped()).spawn().expect("etcdctl can be run");
        let mut stdin = child.stdin.take().expect("its input is a pipe");
        // It may end without reading its input.
        let _unread = stdin.write_all(input.as_bytes());
        drop(stdin);
        child.wait_with_output().expect("etcdctl ends")
    }

    /// Starts it with a command that runs until it is stopped.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn spawn(&self, arguments: &[&str]) -> Running {
        let child = self.command(arguments).stderr(Stdio::null()).spawn();
        Running::new(child.expect("etcdctl can be run"))
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("ETCDCTL_") {
                command.env_remove(name);
            }
        }
        // The default timeouts are 5 s, and 2 s for the login or a request. A busy machine may need more.
        let (version, limits) = match self.api {
            Api::V2 => ("2", ["--total-timeout=30s", "--timeout=30s"]),
            Api::V3 => ("3", ["--command-timeout=30s", "--dial-timeout=30s"]),
        };
        command
            .env("ETCDCTL_API", version)
            .arg(format!("--endpoints={}", self.endpoints))
            .args(limits)
            .args(&self.options)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        command
    }

    /// Runs it and returns its standard output.
    ///
    /// # Panics
    /// If it fails.
    #[must_use]
    pub fn ok(&self, arguments: &[&str]) -> String {
        let response = self.run(arguments);
        assert_eq!(response.code, Some(0), "etcdctl {arguments:?}: {response:?}");
        response.stdout
    }

    /// Runs it and returns the line of standard error that begins with `Error: `, without this prefix.
    ///
    /// # Panics
    /// If it succeeds, or fails without such a line.
    #[must_use]
    pub fn error(&self, arguments: &[&str]) -> String {
        let response = self.run(arguments);
        assert_eq!(response.code, Some(1), "etcdctl {arguments:?}: {response:?}");
        let line = response.stderr.lines().find_map(|line| line.strip_prefix("Error: "));
        line.unwrap_or_else(|| panic!("etcdctl {arguments:?}: {response:?}")).to_owned()
    }

    /// Runs it with `--write-out=json`, and parses the output.
    ///
    /// # Panics
    /// If it fails, or the output is not JSON.
    #[must_use]
    pub fn json(&self, arguments: &[&str]) -> Value {
        let text = self.ok(&[arguments, &["--write-out=json"]].concat());
        serde_json::from_str(&text).unwrap_or_else(|error| panic!("etcdctl {arguments:?}: {error}: {text}"))
    }
}

impl From<Output> for Reply {
    fn from(output: Output) -> Self {
        let stderr = String::from_utf8_lossy(&output.stderr);
        let lines = stderr.lines().filter(|line| !line.starts_with('{'));
        Self {
            code: output.status.code(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: lines.map(|line| format!("{line}\n")).collect(),
        }
    }
}

fn join<S: AsRef<str>>(endpoints: &[S]) -> String {
    endpoints.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(",")
}
