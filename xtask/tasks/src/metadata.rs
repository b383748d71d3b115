//! Reads the metadata of the workspace from cargo.

use anyhow::Context as _;
use cargo_metadata::{Metadata, MetadataCommand};

use crate::paths;

/// Returns the packages of this workspace, without their dependencies.
pub(crate) fn read() -> anyhow::Result<Metadata> {
    run(MetadataCommand::new().no_deps())
}

/// Returns all packages for a platform, such as `x86_64-unknown-linux-gnu`, and which of them use each other.
pub(crate) fn resolve(platform: &str) -> anyhow::Result<Metadata> {
    run(MetadataCommand::new().other_options(["--locked", "--filter-platform", platform].map(str::to_owned)))
}

fn run(command: &mut MetadataCommand) -> anyhow::Result<Metadata> {
    command.current_dir(paths::root()).exec().context("`cargo metadata` failed")
}
