//! `etcdctl explain`: prints the problems of a cluster, their severity, and how to fix them.

mod autopilot;
mod disk;
mod facts;
mod recovery;
mod rules;

pub(super) use facts::{Asked, Facts, Survey, is_same, member_id};
pub(super) use rules::find_problems;

use clap::Args;
use etcd_cli::{Code, Failure, screen};

use crate::context::Context;
use crate::output::{Format, Json};

/// Print the problems of the cluster and how to fix them
///
/// Checks all members without changing anything. The exit code is 0 without problems, 1 for warnings, and 2
/// if the cluster or its data is at risk. With --write-out=json, each problem is an object.
#[derive(Debug, Args)]
pub(crate) struct Arguments {}

/// The severity of a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    /// The cluster works, but needs attention soon.
    Warning = 1,
    /// The cluster or its data is at risk.
    Critical = 2,
}

impl Severity {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

/// A problem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Finding {
    pub(super) severity: Severity,
    /// A member, an endpoint, or `the cluster`.
    pub(super) subject: String,
    pub(super) problem: String,
    /// How to fix the problem: a command or an instruction.
    pub(super) fix: String,
}

pub(super) async fn run(context: &Context, _arguments: Arguments) -> Result<(), Failure> {
    let format = context.printer()?.format;
    if !matches!(format, Format::Simple | Format::Json) {
        return Err(Failure::new(Code::BadFeature, "explain supports the output formats simple and json"));
    }
    let client = context.client_after_login_attempt().await?;
    let facts = Box::pin(facts::gather(&client)).await;
    let mut findings = find_problems(&facts);
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    screen::print(
        match format {
            Format::Json => format!("{}\n", Json::list(findings.iter().map(Finding::json))),
            _ if findings.is_empty() => {
                let (members, autopilot) = (facts.responding(), autopilot::summary(&facts));
                format!("There are no problems. Responding members: {members}\n{autopilot}")
            }
            _ => findings.iter().map(Finding::words).collect(),
        }
        .as_bytes(),
    )?;
    match findings.first() {
        Some(worst) => Err(Failure::silent(worst.severity as u8)),
        None => Ok(()),
    }
}

impl Finding {
    fn json(&self) -> Json {
        Json::object([
            ("severity", Json::text(self.severity.name())),
            ("subject", Json::text(&self.subject)),
            ("problem", Json::text(&self.problem)),
            ("fix", Json::text(&self.fix)),
        ])
    }

    fn words(&self) -> String {
        format!("{}: {} {}\n    {}\n", self.severity.name(), self.subject, self.problem, self.fix)
    }
}

#[cfg(test)]
mod tests;
