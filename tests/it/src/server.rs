//! One server process with separate files for standard output and standard error.

use std::ffi::OsString;
use std::fs::File;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use etcd_testkit::{ProcessId, Signal, wait_until};

use crate::{Scratch, server};

/// Maximum time of each wait in these tests. It only ends a test that has failed, so it is far above the usual times.
pub const DEADLINE: Duration = Duration::from_secs(120);

/// The server to test, started with any flags and variables. It is killed when this is dropped.
///
/// Unlike [`etcd_testkit::Process`], it keeps standard output and standard error apart, and can set
/// variables.
#[derive(Debug)]
pub struct Server {
    child: Child,
    id: ProcessId,
    stdout: PathBuf,
    stderr: PathBuf,
}

/// The exit status and the output of a server.
#[derive(Debug)]
pub struct Ended {
    /// Exit code; `None` if a signal has ended the process.
    pub code: Option<i32>,
    /// The signal that has ended the process.
    pub signal: Option<i32>,
    /// Standard output.
    pub stdout: String,
    /// Standard error.
    pub stderr: String,
}

impl Server {
    /// Starts the server to test with these arguments. `scratch` is its working directory.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn start<A: Into<OsString>>(scratch: &Scratch, arguments: impl IntoIterator<Item = A>) -> Self {
        Self::start_with(scratch, arguments, &[])
    }

    /// Like [`start`](Self::start), with environment variables. The process gets no other variables that
    /// begin with `ETCD_`.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn start_with<A: Into<OsString>>(
        scratch: &Scratch,
        arguments: impl IntoIterator<Item = A>,
        variables: &[(&str, &str)],
    ) -> Self {
        Self::start_program(&server(), scratch, arguments, variables)
    }

    /// Like [`start_with`](Self::start_with), with another program, such as an etcd to compare with.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn start_program<A: Into<OsString>>(
        program: &Path,
        scratch: &Scratch,
        arguments: impl IntoIterator<Item = A>,
        variables: &[(&str, &str)],
    ) -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let stdout = scratch.join(&format!("server-{number}.stdout"));
        let stderr = scratch.join(&format!("server-{number}.stderr"));
        let mut command = Command::new(program);
        command
            .args(arguments.into_iter().map(Into::into))
            .current_dir(scratch.path())
            .stdin(Stdio::null())
            .stdout(File::create(&stdout).expect("a file for its output"))
            .stderr(File::create(&stderr).expect("a file for its errors"))
            .process_group(0);
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("ETCD_") {
                command.env_remove(name);
            }
        }
        command.envs(variables.iter().copied());
        let child = command.spawn().expect("the server can be started");
        let id =
            ProcessId::of(child.id()).expect("a child has an entry in /proc until its exit status is read");
        Self { child, id, stdout, stderr }
    }

    /// Returns the identity of the process.
    #[must_use]
    pub const fn id(&self) -> &ProcessId {
        &self.id
    }

    /// Returns the current content of standard error.
    #[must_use]
    pub fn stderr(&self) -> String {
        read(&self.stderr)
    }

    /// Returns the current content of both outputs.
    #[must_use]
    pub fn output(&self) -> String {
        read(&self.stdout) + &read(&self.stderr)
    }

    /// Waits until the output contains `text`.
    ///
    /// # Panics
    /// If the process ends without this text, or does not print it before the deadline.
    pub fn wait_for_output(&mut self, text: &str) {
        let what = format!("the server to print {text:?}");
        let said = wait_until(&what, DEADLINE, || {
            // Check first whether the process has ended, so that its last output is still read.
            let ended = self.exit();
            match (self.output().contains(text), ended) {
                (true, _) => Ok(true),
                (false, Some(_)) => Ok(false),
                (false, None) => Err("it is running, but has not printed this".to_owned()),
            }
        });
        assert!(matches!(said, Ok(true)), "{what}: {said:?}\n{}", self.output());
    }

    /// Sends a signal to the process.
    ///
    /// # Panics
    /// If it has ended.
    pub fn signal(&self, signal: Signal) {
        self.id.signal(signal).expect("it is running");
    }

    /// Returns whether the process is running.
    pub fn is_running(&mut self) -> bool {
        self.exit().is_none()
    }

    /// Waits until the process has ended.
    ///
    /// # Panics
    /// If it is still running after the deadline.
    #[must_use]
    pub fn wait(mut self) -> Ended {
        let status = wait_until("the server to end", DEADLINE, || {
            self.exit().ok_or_else(|| "it is running".to_owned())
        });
        let status = status.unwrap_or_else(|error| panic!("{error}\n{}", self.output()));
        Ended {
            code: status.code(),
            signal: status.signal(),
            stdout: read(&self.stdout),
            stderr: read(&self.stderr),
        }
    }

    fn exit(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("the status of a child can be read")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // An error means that it has ended already.
        let _ended = self.child.kill();
        let _collected = self.child.wait();
        if !std::thread::panicking() {
            assert_no_panic(&self.output());
        }
    }
}

impl Ended {
    /// Returns the lines on standard error that begin with `etcd: `. They are written for users, not for log
    /// tools.
    #[must_use]
    pub fn human_lines(&self) -> Vec<&str> {
        self.stderr.lines().filter(|line| line.starts_with("etcd: ")).collect()
    }
}

/// Checks that the output of a server contains no panic.
///
/// # Panics
/// If it does.
pub fn assert_no_panic(output: &str) {
    for word in ["panicked at", "goroutine 1 ["] {
        assert!(!output.contains(word), "the server panicked:\n{output}");
    }
}

fn read(path: &Path) -> String {
    String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned()
}
