//! Finds programs of other projects, and reports the tests that cannot run without them.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The variable that names the file in which [`skip`] lists tests. `cargo xtask test` prints that file at the end.
pub const SKIPPED_LIST: &str = "ETCD_SKIPPED_LIST";

/// Programs that this project also has: the argument that prints the version, and how the output of Go's 3.4 begins.
const GO_3_4: [(&str, &str, &str); 2] =
    [("etcd", "--version", "etcd Version: 3.4."), ("etcdctl", "version", "etcdctl version: 3.4.")];

/// Finds a program of another project on `PATH`. `etcd` and `etcdctl` must be those of Go's etcd 3.4.
///
/// Returns `None` if it is not installed. The caller must return then; the test is listed as skipped.
///
/// # Panics
/// Like [`skip`].
#[must_use]
pub fn foreign(program: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = find(program, std::env::split_paths(&path));
    if found.is_none() {
        let origin = if GO_3_4.iter().any(|(name, ..)| *name == program) { " of Go's etcd 3.4" } else { "" };
        skip(&format!("{program}{origin} is not on PATH"));
    }
    found
}

/// Reports that the current test cannot run on this machine.
///
/// # Panics
/// If `CI=true`, because CI must run all tests, or if the list cannot be written.
#[expect(clippy::print_stderr, reason = "reports a skipped test")]
pub fn skip(reason: &str) {
    assert_ne!(std::env::var("CI").as_deref(), Ok("true"), "CI must run all tests, but {reason}");
    eprintln!("SKIPPED: {reason}");
    let Some(list) = std::env::var_os(SKIPPED_LIST) else { return };
    // The test runners name a thread after its test. One write keeps the lines of several processes apart.
    let line = format!("{reason}\t{}\n", std::thread::current().name().unwrap_or("a thread of a test"));
    let file = std::fs::OpenOptions::new().create(true).append(true).open(list);
    file.and_then(|mut file| file.write_all(line.as_bytes())).expect("the list of skipped tests is writable");
}

fn find(program: &str, directories: impl IntoIterator<Item = PathBuf>) -> Option<PathBuf> {
    let mut files = directories.into_iter().map(|directory| directory.join(program));
    files.find(|file| file.is_file() && has_right_version(program, file))
}

fn has_right_version(program: &str, file: &Path) -> bool {
    GO_3_4.iter().filter(|(name, ..)| *name == program).all(|(_, argument, start)| {
        let output = Command::new(file).env_clear().arg(argument).output();
        output.is_ok_and(|output| output.stdout.starts_with(start.as_bytes()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_program_with_the_name_of_etcd_is_not_taken() {
        let directory = tempfile::tempdir().unwrap();
        let only = || [directory.path().to_owned()];
        for name in ["etcd", "curl"] {
            std::os::unix::fs::symlink("/bin/true", directory.path().join(name)).unwrap();
        }
        assert_eq!(find("etcd", only()), None);
        assert_eq!(find("curl", only()), Some(directory.path().join("curl")));
        let Some(real) = foreign("etcd") else { return };
        let both = only().into_iter().chain(real.parent().map(Path::to_owned));
        assert_eq!(find("etcd", both), Some(real));
    }
}
