//! Checks that the Rust code in the README of a crate compiles: its lines are those of an example, in the same order. Lines of
//! the example may be left out, and comments may differ.

use std::fs;

use anyhow::Context as _;

use super::Problem;
use super::packages::Package;

pub(super) fn check(packages: &[Package]) -> anyhow::Result<Vec<Problem>> {
    let mut problems = Vec::new();
    for package in packages.iter().filter(|package| package.is_product() && package.has_library) {
        let path = package.directory().join("README.md");
        // Another check reports a missing README.
        let Ok(readme) = fs::read_to_string(path) else { continue };
        let mut examples = Vec::new();
        for entry in fs::read_dir(package.directory().join("examples")).into_iter().flatten() {
            let path = entry?.path();
            let path = if path.is_dir() { path.join("main.rs") } else { path };
            examples
                .push(fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?);
        }
        problems.extend(check_readme(&format!("{}/README.md", package.place), &readme, &examples));
    }
    Ok(problems)
}

fn check_readme(name: &str, readme: &str, examples: &[String]) -> Vec<Problem> {
    let blocks = blocks(readme);
    if blocks.is_empty() {
        return vec![Problem::new(
            name,
            1,
            "shows no use of the library: add lines of an example, as ```rust",
        )];
    }
    let is_example = |code: &[&str]| examples.iter().any(|example| has_lines(example, code));
    let others = blocks.into_iter().filter(|(_, code)| !is_example(code));
    others
        .map(|(line, _)| Problem::new(name, line, "this code is in no example, so nothing compiles it"))
        .collect()
}

/// Returns the Rust code in a document, with the number of its first line.
fn blocks(readme: &str) -> Vec<(usize, Vec<&str>)> {
    let mut blocks = Vec::new();
    let mut lines = (1..).zip(readme.lines());
    while let Some((number, _)) = lines.find(|(_, line)| line.starts_with("```rust")) {
        let code = lines.by_ref().map(|(_, line)| line).take_while(|line| !line.starts_with("```"));
        blocks.push((number + 1, code.collect()));
    }
    blocks
}

fn has_lines(example: &str, code: &[&str]) -> bool {
    let mut lines = example.lines().map(str::trim);
    let mut code =
        code.iter().map(|line| line.trim()).filter(|line| !line.is_empty() && !line.starts_with("//"));
    code.all(|line| lines.any(|other| other == line))
}

#[cfg(test)]
mod tests {
    use super::*;

    const README: &str = "# a\n\n```rust\nlet a = a()?;\n\n// Then b.\na.b();\n```\n\n```sh\nls\n```\n";

    #[test]
    fn code_must_be_in_an_example() {
        let problems = |example: &str| {
            let found = check_readme("a/README.md", README, &["fn main() {}".to_owned(), example.to_owned()]);
            found.iter().map(ToString::to_string).collect::<Vec<_>>()
        };
        assert_eq!(problems("fn main() {\n    let a = a()?;\n    a.c();\n    a.b();\n}\n"), [""; 0]);
        let wrong = ["a/README.md:4: this code is in no example, so nothing compiles it"];
        assert_eq!(problems("fn main() {\n    a.b();\n    let a = a()?;\n}\n"), wrong);
        assert_eq!(check_readme("a/README.md", "# a\n", &[]).len(), 1);
    }
}
