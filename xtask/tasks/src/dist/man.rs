//! Writes manual pages from the help texts of the programs, so that the two say the same.
//!
//! `clap_mangen` does not fit. It needs the definitions of the commands, so this tool would have to compile all programs,
//! or each program would contain a writer of manual pages. And the help of the server is not written by clap.

use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, bail};

/// The manual page of one program.
pub(super) struct Page<'a> {
    pub(super) name: &'a str,
    /// One line without a full stop.
    pub(super) about: &'a str,
    pub(super) version: &'a str,
}

/// Asks the program for its help, and for that of all its commands. Returns the page in the format of `man`.
pub(super) fn page(page: &Page<'_>, program: &Path) -> anyhow::Result<String> {
    let Page { name, about, version } = page;
    let help = output(program, &["--help"])?;
    let mut text = format!(
        ".TH {} 1 \"\" \"etcd {version}\" \"etcd\"\n.nh\n.SH NAME\n{name} \\- {}\n.SH DESCRIPTION\n",
        name.to_uppercase(),
        escape(about)
    );
    text += &render(&help, ".SH");
    // etcdctl lists its global options once, and not in the help of each command.
    if commands(&help).contains(&"options") {
        text += ".SH OPTIONS OF ALL COMMANDS\n";
        text += &render(&output(program, &["options"])?, ".SS");
    }
    add_commands(&mut text, program, name, &[], &help)?;
    Ok(text)
}

fn add_commands(
    text: &mut String,
    program: &Path,
    name: &str,
    path: &[&str],
    help: &str,
) -> anyhow::Result<()> {
    for command in commands(help).into_iter().filter(|command| *command != "help") {
        let path = [path, &[command]].concat();
        let help = output(program, &[path.as_slice(), &["--help"]].concat())?;
        *text += &format!(".SH {name} {}\n{}", path.join(" "), render(&help, ".SS"));
        add_commands(text, program, name, &path, &help)?;
    }
    Ok(())
}

fn output(program: &Path, arguments: &[&str]) -> anyhow::Result<String> {
    let shown = || format!("{} {}", program.display(), arguments.join(" "));
    let output =
        Command::new(program).args(arguments).output().with_context(|| format!("cannot run {}", shown()))?;
    if !output.status.success() {
        bail!("`{}` failed: {}", shown(), String::from_utf8_lossy(&output.stderr));
    }
    String::from_utf8(output.stdout).with_context(|| format!("`{}` printed no text", shown()))
}

/// Returns the commands in a help text: lines such as `  put          Write a key` below a title.
fn commands(help: &str) -> Vec<&str> {
    let is_name =
        |word: &str| word.chars().all(|c| c.is_ascii_lowercase() || c == '-') && !word.starts_with('-');
    let lists = help.lines().skip_while(|line| !line.ends_with(':') || line.starts_with(' '));
    lists
        .filter_map(|line| line.strip_prefix("  ")?.split_once("  "))
        .map(|(word, _)| word)
        .filter(|word| !word.is_empty() && is_name(word))
        .collect()
}

/// Translates a help text. `heading` is the macro for lines such as `Options:`.
fn render(help: &str, heading: &str) -> String {
    let mut text = String::new();
    for line in help.lines() {
        let content = line.trim();
        let indent = line.len() - line.trim_start().len();
        let title = content.strip_suffix(':').filter(|_| indent == 0);
        if content.is_empty() {
            text += ".sp\n";
        } else if let Some(title) = title {
            text += &format!("{heading} {}\n", escape(title));
        } else if let Some(usage) = content.strip_prefix("Usage: ") {
            text += &format!(".B {}\n", escape(usage));
        } else if let Some((term, meaning)) = term(content).filter(|_| (2..=6).contains(&indent)) {
            text += &format!(".TP\n.B {}\n", escape(term));
            if !meaning.is_empty() {
                text += &format!("{}\n", escape(meaning));
            }
        } else {
            // A line in brackets is a default, or a list of values, and stays a line.
            let line_break = if content.starts_with('[') { ".br\n" } else { "" };
            text += &format!("{line_break}{}\n", escape(content));
        }
    }
    // The macros make the space around headings and terms.
    for macro_name in [".SH", ".SS", ".TP"] {
        text = text.replace(&format!(".sp\n{macro_name}"), macro_name);
    }
    text
}

/// Splits `-h, --help  Print help` or `put  Write a key` into term and meaning.
fn term(content: &str) -> Option<(&str, &str)> {
    let (term, meaning) = content.split_once("  ").unwrap_or((content, ""));
    let is_term = term.starts_with('-') || (!meaning.is_empty() && !term.contains(' '));
    is_term.then(|| (term, meaning.trim()))
}

fn escape(text: &str) -> String {
    let text = text.replace('\\', "\\e").replace('-', "\\-");
    if text.starts_with(['.', '\'']) { format!("\\&{text}") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HELP: &str = "\
Reads keys

  first   an example, no command

Usage: etcdctl get [OPTIONS] KEY

Commands:
  all   Read all keys
  help  Explain a command

Options:
      --limit <NUMBER>
          Most keys to read
          
          [default: 0]

  -h, --help  Print help
";

    #[test]
    fn a_help_text_becomes_a_page() {
        let expected = "\
Reads keys
.TP
.B first
an example, no command
.sp
.B etcdctl get [OPTIONS] KEY
.SS Commands
.TP
.B all
Read all keys
.TP
.B help
Explain a command
.SS Options
.TP
.B \\-\\-limit <NUMBER>
Most keys to read
.sp
.br
[default: 0]
.TP
.B \\-h, \\-\\-help
Print help
";
        assert_eq!(render(HELP, ".SS"), expected);
        assert_eq!(commands(HELP), ["all", "help"]);
    }

    #[test]
    fn text_is_never_taken_for_a_macro() {
        assert_eq!(escape(".hidden \\ file-name"), "\\&.hidden \\e file\\-name");
    }
}
