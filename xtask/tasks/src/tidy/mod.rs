//! `cargo xtask tidy`: checks rules that no lint covers, and reports all problems at once.

mod layers;
mod links;
mod manifests;
mod packages;
mod readmes;
mod sources;

use std::fmt;
use std::path::Path;
use std::process::ExitCode;

use anyhow::bail;

use self::packages::Package;
use crate::paths;

/// A violation of a rule, and its place.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Problem {
    /// Relative to the root of the workspace.
    file: String,
    line: usize,
    /// A warning is printed, but the check succeeds.
    warning: bool,
    text: String,
}

impl Problem {
    fn new(file: impl Into<String>, line: usize, text: impl Into<String>) -> Self {
        Self { file: file.into(), line, warning: false, text: text.into() }
    }

    fn warning(file: impl Into<String>, line: usize, text: impl Into<String>) -> Self {
        Self { warning: true, ..Self::new(file, line, text) }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let severity = if self.warning { "warning: " } else { "" };
        write!(f, "{}:{}: {severity}{}", self.file, self.line, self.text)
    }
}

pub(crate) fn run() -> anyhow::Result<ExitCode> {
    check_workspace()?;
    println!("tidy: ok");
    Ok(ExitCode::SUCCESS)
}

/// Prints all problems. Fails unless all of them are warnings.
pub(crate) fn check_workspace() -> anyhow::Result<()> {
    let packages = packages::parse(&crate::metadata::read()?)?;
    let problems = problems(&paths::root(), &packages)?;
    for problem in &problems {
        println!("{problem}");
    }
    match problems.iter().filter(|problem| !problem.warning).count() {
        0 => Ok(()),
        1 => bail!("1 problem"),
        count => bail!("{count} problems"),
    }
}

fn problems(root: &Path, packages: &[Package]) -> anyhow::Result<Vec<Problem>> {
    let mut problems = layers::check(packages);
    problems.extend(manifests::check(packages)?);
    problems.extend(sources::check(root, packages)?);
    problems.extend(links::check(root)?);
    problems.extend(readmes::check(packages)?);
    problems.sort();
    Ok(problems)
}
