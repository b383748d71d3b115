//! The tools of operators: signals, logs, HTTP endpoints and configuration.

mod autopilot;
mod compression;
mod configuration;
mod counters;
mod exposition;
mod gates;
mod http;
mod log_texts;
mod logs;
mod metrics;
mod pings;
mod profiles;
mod signals;
mod system;
mod traces;
mod unix;
mod watchdog;

pub(crate) use metrics::{MISSING, raise_alarm};
