//! Checks the links between Markdown files: the file exists, and it has the heading.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::Problem;

pub(super) fn check(root: &Path) -> anyhow::Result<Vec<Problem>> {
    let mut files = Vec::new();
    collect(root, &mut files)?;
    let mut problems = Vec::new();
    let mut headings = BTreeMap::new();
    for path in &files {
        let text = read(path)?;
        let name = path.strip_prefix(root).unwrap_or(path).display().to_string();
        for (line, target) in links(&text) {
            if let Some(fault) = fault(path, target, &mut headings)? {
                problems.push(Problem::new(
                    name.clone(),
                    line,
                    format!("the link {target:?} is broken: {fault}"),
                ));
            }
        }
    }
    Ok(problems)
}

/// Collects the Markdown files below `directory`. Skips hidden directories and what cargo builds.
fn collect(directory: &Path, files: &mut Vec<PathBuf>) -> anyhow::Result<()> {
    for entry in fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if path.is_dir() {
            if !name.starts_with('.') && name != "target" {
                collect(&path, files)?;
            }
        } else if name.ends_with(".md") {
            files.push(path);
        }
    }
    Ok(())
}

fn read(path: &Path) -> anyhow::Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

/// Returns the reason why a link in the file `from` is broken. Links to other hosts are not checked.
fn fault(
    from: &Path,
    target: &str,
    headings: &mut BTreeMap<PathBuf, BTreeSet<String>>,
) -> anyhow::Result<Option<&'static str>> {
    if target.contains("://") || target.starts_with("mailto:") {
        return Ok(None);
    }
    let (file, anchor) = target.split_once('#').map_or((target, None), |(file, anchor)| (file, Some(anchor)));
    let path = if file.is_empty() { from.to_path_buf() } else { from.parent().unwrap_or(from).join(file) };
    let Ok(path) = path.canonicalize() else { return Ok(Some("there is no such file")) };
    let Some(anchor) = anchor.filter(|_| path.extension().is_some_and(|extension| extension == "md")) else {
        return Ok(None);
    };
    if !headings.contains_key(&path) {
        headings.insert(path.clone(), anchors(&read(&path)?));
    }
    let is_there = headings.get(&path).is_some_and(|anchors| anchors.contains(anchor));
    Ok((!is_there).then_some("the file has no such heading"))
}

/// Returns the lines outside of code blocks, with their numbers.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut in_code = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        let is_fence = line.trim_start().starts_with("```");
        in_code ^= is_fence;
        !in_code && !is_fence
    })
}

/// Returns the targets of all links `[text](target)`, with their lines.
fn links(text: &str) -> Vec<(usize, &str)> {
    let mut found = Vec::new();
    for (number, line) in prose(text) {
        // Every second part is code.
        for part in line.split('`').step_by(2) {
            let targets = part.split("](").skip(1).filter_map(|rest| rest.split([')', ' ']).next());
            found.extend(targets.map(|target| (number, target)));
        }
    }
    found
}

/// Returns the anchors of all headings, as GitHub makes them.
fn anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for (_, line) in prose(text) {
        let title = line.trim_start_matches('#');
        if title.len() == line.len() || !title.starts_with(' ') {
            continue;
        }
        let kept = title.trim().chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
        let anchor = kept.collect::<String>().to_lowercase().replace(' ', "-");
        let repeated = (1..).map(|count| format!("{anchor}-{count}")).find(|next| !anchors.contains(next));
        let is_new = anchors.insert(anchor);
        anchors.extend(repeated.filter(|_| !is_new));
    }
    anchors
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_found_in_prose_only() {
        let text = "[a](b.md) and [`c`](d.md#e \"title\")\n```sh\n[x](y)\n```\n`[x](y)` ![p](q.png)\n";
        assert_eq!(links(text), [(1, "b.md"), (1, "d.md#e"), (5, "q.png")]);
    }

    #[test]
    fn headings_have_the_anchors_of_github() {
        let text = "# Flags: `--name`, and more\n## Again\n### Again\n#no\n```\n# code\n```\n## 静态引导\n";
        let expected = ["again", "again-1", "flags---name-and-more", "静态引导"];
        assert_eq!(anchors(text), expected.map(str::to_owned).into());
    }

    #[test]
    fn broken_links_are_reported() {
        let directory = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(directory.path().join(name), text).unwrap();
        write("a.md", "# One\n[good](b.md#two) [good](#one) [far](https://example.com/x) [file](b.md)\n");
        write("b.md", "# Two\n[bad](c.md)\n[bad](a.md#two)\n");
        let problems: Vec<_> = check(directory.path()).unwrap().iter().map(ToString::to_string).collect();
        let expected = [
            "b.md:2: the link \"c.md\" is broken: there is no such file",
            "b.md:3: the link \"a.md#two\" is broken: the file has no such heading",
        ];
        assert_eq!(problems, expected);
    }
}
