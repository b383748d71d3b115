//! The properties of a flag in the table.

/// One flag, with its name, its environment variable and its YAML key.
#[derive(Debug, Clone, Copy)]
pub struct FlagSpec {
    /// The name without dashes.
    pub name: &'static str,
    /// Position in the YAML file: keys joined with dots. `None` if the file cannot set it.
    pub yaml: Option<&'static str>,
    /// The type of its values.
    pub kind: Kind,
    /// The default value, as on the command line.
    pub default: &'static str,
    /// The line in the help.
    pub help: &'static str,
    /// Whether the value is secret and never shown.
    pub secret: bool,
}

/// The type of a flag's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// `true` or `false`; the flag without a value means `true`.
    Bool,
    /// An unsigned 64-bit number.
    Uint,
    /// An unsigned 32-bit number.
    Uint32,
    /// A signed 64-bit number.
    Int,
    /// Any text.
    Text,
    /// A Go duration such as `1h2m3.5s`; in YAML a number of nanoseconds.
    Duration,
    /// A comma-separated list of URLs without duplicates; may be empty.
    Urls,
    /// Like `Urls`, or `*`.
    Origins,
    /// A comma-separated list.
    List,
    /// A comma-separated list, sorted and without duplicates.
    Set,
    /// One of these words.
    Choice(&'static [&'static str]),
    /// A comma-separated list of these words.
    Choices(&'static [&'static str]),
    /// A word that is checked after all flags were parsed, with etcd's message.
    Checked(&'static [&'static str]),
    /// Accepted and ignored.
    Ignored,
}

/// A section of the help.
#[derive(Debug, Clone, Copy)]
pub struct Section {
    /// The title.
    pub title: &'static str,
    /// The flags, in the order of the help.
    pub flags: &'static [FlagSpec],
}

impl FlagSpec {
    pub(super) const fn new(
        name: &'static str,
        kind: Kind,
        default: &'static str,
        help: &'static str,
    ) -> Self {
        Self { name, yaml: Some(name), kind, default, help, secret: false }
    }

    pub(super) const fn yaml(self, path: &'static str) -> Self {
        Self { yaml: Some(path), ..self }
    }

    pub(super) const fn no_yaml(self) -> Self {
        Self { yaml: None, ..self }
    }

    pub(super) const fn secret(self) -> Self {
        Self { secret: true, ..self }
    }

    /// Returns the environment variable. `None` for `--version`, which has none.
    pub fn variable(&self) -> Option<String> {
        (self.name != "version").then(|| format!("ETCD_{}", self.name.to_ascii_uppercase().replace('-', "_")))
    }

    /// Returns whether etcd 3.7 has removed the setting. It ignores the key and the variable then, and only refuses the flag.
    pub(crate) fn is_removed(&self) -> bool {
        super::legacy::is_removed(self.name)
    }

    /// Returns whether the flag needs no value, so that the next argument does not belong to it.
    pub fn is_switch(&self) -> bool {
        matches!(self.kind, Kind::Bool | Kind::Ignored)
    }
}
