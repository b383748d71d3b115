//! Writes one log line in etcd's format.

use etcd_telemetry::logging::{self, Format, Output};
use tracing::level_filters::LevelFilter;

fn main() -> anyhow::Result<()> {
    logging::init(LevelFilter::INFO, Format::Json, &[Output::Stderr])?;
    tracing::info!(member_id = "8e9e05c52164694d", "ready to serve client requests");
    Ok(())
}
