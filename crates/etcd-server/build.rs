//! Records the compiler and the commit of the source for `--version`, and orders the code of release builds.

use std::path::Path;
use std::process::Command;

fn main() {
    let rustc = std::env::var("RUSTC").unwrap_or_else(|_| "rustc".to_owned());
    let compiler = output(&rustc, &["--version"]);
    let commit = output("git", &["rev-parse", "--short=12", "HEAD"]);
    println!("cargo::rustc-env=ETCD_COMPILER={}", compiler.as_deref().unwrap_or("unknown"));
    println!("cargo::rustc-env=ETCD_COMMIT={}", commit.as_deref().unwrap_or("unknown"));
    println!("cargo::rerun-if-changed=build.rs");
    // This file changes with each commit and each change of the branch. It does not exist in a source archive.
    let head = Path::new("../../.git/logs/HEAD");
    if head.is_file() {
        println!("cargo::rerun-if-changed={}", head.display());
    }
    if variable("OPT_LEVEL") == "3" {
        order_code(&rustc);
    }
}

/// Puts the functions that a member uses side by side, so that less of the program is in memory.
fn order_code(rustc: &str) {
    println!("cargo::rerun-if-changed=code-order.ld");
    let argument = format!("-T{}/code-order.ld", variable("CARGO_MANIFEST_DIR"));
    if links_with(rustc, &argument) {
        println!("cargo::rustc-link-arg-bins={argument}");
    } else {
        println!(
            "cargo::warning=the linker cannot read code-order.ld, so etcd will use about 6 MB more memory"
        );
    }
}

/// Returns whether the linker accepts an argument. For example, mold and gold cannot extend their default script.
fn links_with(rustc: &str, argument: &str) -> bool {
    let directory = variable("OUT_DIR");
    let source = Path::new(&directory).join("empty.rs");
    let mut command = Command::new(rustc);
    command.arg(&source).args(["--out-dir", &directory, "--target", &variable("TARGET")]);
    command.args(variable("CARGO_ENCODED_RUSTFLAGS").split_terminator('\x1f'));
    command.args(std::env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    command.arg(format!("-Clink-arg={argument}"));
    std::fs::write(&source, "fn main() {}")
        .and_then(|()| command.status())
        .is_ok_and(|status| status.success())
}

fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_default()
}

fn output(program: &str, arguments: &[&str]) -> Option<String> {
    let output =
        Command::new(program).args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
