//! `cargo xtask dist`: builds the release archive and the Debian packages.

mod build;
mod check;
mod debian;
mod licences;
mod man;
mod stage;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::Context as _;
use clap::Args;

use crate::paths;
use crate::steps::check as succeed;

/// A program of the release.
struct Program {
    name: &'static str,
    package: &'static str,
    /// For the first line of its manual page.
    about: &'static str,
}

const SERVER: Program =
    Program { name: "etcd", package: "etcd-server", about: "a member of a distributed key-value store" };

const PROGRAMS: [Program; 4] = [
    SERVER,
    Program { name: "etcdctl", package: "etcdctl", about: "queries and manages an etcd cluster" },
    Program {
        name: "etcdutl",
        package: "etcdutl",
        about: "works on the files of etcd while no server uses them",
    },
    Program {
        name: "etcd-discovery-service",
        package: "etcd-discovery-service",
        about: "the service at which etcd members find each other",
    },
];

/// How much time is spent to make files smaller: 0 (none) to 9.
#[derive(Debug, Clone, Copy)]
struct Compression(u8);

/// Build static programs, and make the release archive and Debian packages of them.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Directory for the results [default: target/dist]
    #[arg(long, value_name = "DIRECTORY")]
    output: Option<PathBuf>,
    /// Build profile of the programs
    #[arg(long, default_value = "release", value_name = "PROFILE")]
    profile: String,
    /// Package the programs in this directory, and build none
    #[arg(long, value_name = "DIRECTORY")]
    binaries: Option<PathBuf>,
    /// Compression of all files, from 0 (fast) to 9 (small)
    #[arg(long, value_name = "LEVEL", default_value_t = 9, value_parser = clap::value_parser!(u8).range(0..=9))]
    compression: u8,
    /// The maintainer of the Debian packages
    #[arg(long, value_name = "NAME <ADDRESS>", default_value = "local build <root@localhost>")]
    maintainer: String,
    /// Make no Debian packages
    #[arg(long)]
    skip_debian: bool,
    /// Also run the programs in an empty root directory, as in an image made `FROM scratch`, and in the cluster tests
    #[arg(long)]
    check: bool,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<ExitCode> {
    let output = match &options.output {
        Some(output) => std::path::absolute(output)?,
        None => paths::root().join("target/dist"),
    };
    fs::create_dir_all(&output).with_context(|| format!("cannot create {}", output.display()))?;
    let binaries = match &options.binaries {
        Some(binaries) => binaries.clone(),
        None => build::build(&PROGRAMS, &options.profile)?,
    };
    let scratch = tempfile::tempdir_in(&output)?;
    let (version, target) = (version()?, build::host()?);
    let name = format!("etcd-{version}-{}", target.split('-').next().unwrap_or(&target));
    let release = output.join(&name);
    if release.exists() {
        fs::remove_dir_all(&release).with_context(|| format!("cannot replace {}", release.display()))?;
    }
    stage::fill(&release, &binaries, &version, &target)?;
    if options.check {
        check::run_in_empty_root(&release, scratch.path())?;
        println!("the programs run in an empty root directory");
        crate::test::check_release(&release)?;
    }
    let compression = Compression(options.compression);
    let mut files = vec![archive(&output, &name, compression)?];
    if !options.skip_debian {
        files.extend(debian::build(
            &release,
            scratch.path(),
            &output,
            &version,
            &options.maintainer,
            compression,
        )?);
    }
    write_checksums(&output, &files)?;
    for file in files {
        println!("{}", paths::short(&file));
    }
    println!("{}", paths::short(&output.join("SHA256SUMS")));
    Ok(ExitCode::SUCCESS)
}

/// Builds the server exactly as a release has it, and returns its path.
pub(crate) fn build_server() -> anyhow::Result<PathBuf> {
    Ok(build::build(&[SERVER], "release")?.join(SERVER.name))
}

/// Builds static programs without optimisation, and runs them in an empty root directory. Reuses the libraries that other
/// checks have built.
pub(crate) fn check_static() -> anyhow::Result<()> {
    let binaries = build::build(&PROGRAMS, "dev")?;
    let scratch = tempfile::tempdir_in(&binaries)?;
    check::run_in_empty_root(&binaries, scratch.path())
}

/// Returns the version of the server.
fn version() -> anyhow::Result<String> {
    let metadata = crate::metadata::read()?;
    let server = metadata.packages.iter().find(|package| package.name == SERVER.package);
    Ok(server.context("the workspace has no server")?.version.to_string())
}

/// Packs the directory `name`. The result depends on the files alone, not on their owner, order or time.
fn archive(output: &Path, name: &str, compression: Compression) -> anyhow::Result<PathBuf> {
    let path = output.join(format!("{name}.tar.gz"));
    let mut command = Command::new("tar");
    command
        .args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mtime=@0", "--create"])
        .arg(format!("--use-compress-program=gzip --no-name -{}", compression.0.max(1)))
        .arg("--file")
        .arg(&path)
        .arg("--directory")
        .arg(output)
        .arg(name);
    succeed(command)?;
    Ok(path)
}

fn write_checksums(output: &Path, files: &[PathBuf]) -> anyhow::Result<()> {
    let names = files.iter().filter_map(|file| file.file_name());
    let sums =
        Command::new("sha256sum").args(names).current_dir(output).output().context("cannot run sha256sum")?;
    anyhow::ensure!(sums.status.success(), "sha256sum failed: {}", String::from_utf8_lossy(&sums.stderr));
    fs::write(output.join("SHA256SUMS"), sums.stdout)?;
    Ok(())
}
