//! The metrics of the process. They are read from `/proc` for each request, and only available on Linux.

use std::fmt;
use std::fs;
use std::sync::OnceLock;

use procfs::process::{Limit, LimitValue, Process as Proc};
use procfs::{boot_time_secs, page_size, ticks_per_second};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

/// Registers `process_*`, `os_fd_used` and `os_fd_limit`.
pub fn register_process(registry: &mut Registry) {
    registry.register_collector(Box::new(Process::default()));
}

#[derive(Debug, Default)]
struct Process {
    started: OnceLock<Option<f64>>,
}

impl Collector for Process {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        let Ok(process) = Proc::myself() else { return Ok(()) };
        if let Ok(stat) = process.stat() {
            let seconds = |ticks: u64| ticks as f64 / ticks_per_second() as f64;
            let help = "Total user and system CPU time spent in seconds";
            let metric = encoder.encode_descriptor("process_cpu_seconds", help, None, MetricType::Counter)?;
            ConstCounter::new(seconds(stat.utime + stat.stime)).encode(metric)?;
            let resident = (stat.rss * page_size()) as f64;
            gauge(&mut encoder, "process_resident_memory_bytes", "Resident memory in bytes", resident)?;
            gauge(
                &mut encoder,
                "process_virtual_memory_bytes",
                "Virtual memory in bytes",
                stat.vsize as f64,
            )?;
            let started = || Some(boot_time_secs().ok()? as f64 + seconds(stat.starttime));
            if let Some(started) = self.started.get_or_init(started) {
                let help = "Start time of the process since unix epoch in seconds";
                gauge(&mut encoder, "process_start_time_seconds", help, *started)?;
            }
        }
        if let Ok(open) = process.fd_count() {
            gauge(&mut encoder, "process_open_fds", "Number of open file descriptors", open as f64)?;
            gauge(&mut encoder, "os_fd_used", "The number of used file descriptors", open as f64)?;
        }
        let traffic = fs::read_to_string("/proc/self/net/netstat").unwrap_or_default();
        for (name, field, help) in [
            ("receive", "InOctets", "Number of bytes received by the process over the network"),
            ("transmit", "OutOctets", "Number of bytes sent by the process over the network"),
        ] {
            if let Some(bytes) = parse_traffic(&traffic, field) {
                let name = format!("process_network_{name}_bytes");
                let metric = encoder.encode_descriptor(&name, help, None, MetricType::Counter)?;
                ConstCounter::new(bytes).encode(metric)?;
            }
        }
        if let Ok(limits) = process.limits() {
            let files = soft(limits.max_open_files) as f64;
            gauge(&mut encoder, "process_max_fds", "Maximum number of open file descriptors", files)?;
            gauge(&mut encoder, "os_fd_limit", "The file descriptor limit", files)?;
            let help = "Maximum amount of virtual memory available in bytes";
            gauge(
                &mut encoder,
                "process_virtual_memory_max_bytes",
                help,
                soft(limits.max_address_space) as f64,
            )?;
        }
        Ok(())
    }
}

/// Returns the maximum number of open files, or `None` if `/proc` is not mounted.
pub fn open_files_limit() -> Option<u64> {
    Some(soft(Proc::myself().and_then(|process| process.limits()).ok()?.max_open_files))
}

/// Returns the soft limit. Without one, Prometheus clients use 2^64 - 1.
const fn soft(limit: Limit) -> u64 {
    match limit.soft_limit {
        LimitValue::Value(value) => value,
        LimitValue::Unlimited => u64::MAX,
    }
}

/// Parses a field of the IP traffic in `/proc/self/net/netstat`. As in Go's client, this is the traffic of the network
/// namespace. The first line that begins with `IpExt:` has the names, and the second one the values. `procfs` 0.18 does
/// not read this file.
pub(crate) fn parse_traffic(text: &str, field: &str) -> Option<f64> {
    let mut lines = text.lines().filter_map(|line| line.strip_prefix("IpExt:"));
    let (names, values) = (lines.next()?, lines.next()?);
    let (_, value) =
        names.split_whitespace().zip(values.split_whitespace()).find(|(name, _)| *name == field)?;
    value.parse().ok()
}

fn gauge(encoder: &mut DescriptorEncoder<'_>, name: &str, help: &str, value: f64) -> Result<(), fmt::Error> {
    ConstGauge::new(value).encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)
}
