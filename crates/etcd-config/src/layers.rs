//! The layers of settings, from the defaults to the command line. figment merges them.

use std::collections::BTreeSet;

use figment::value::{Dict, Map, Value};
use figment::{Figment, Metadata, Profile, Provider};

use crate::config::Config;
use crate::flags::{self, ALIASES, FlagSpec, GATES};
use crate::gates;
use crate::inspect::Source;
use crate::rules::LateWords;
use crate::value::{self, BadValue};

/// The values from one source.
#[derive(Debug, Clone)]
pub(crate) struct Layer {
    source: Source,
    dict: Dict,
}

impl Provider for Layer {
    fn metadata(&self) -> Metadata {
        Metadata::named(self.source.to_string())
    }

    fn data(&self) -> Result<Map<Profile, Dict>, figment::Error> {
        Ok(Profile::Default.collect(self.dict.clone()))
    }
}

impl Layer {
    /// Creates an empty layer.
    fn new(source: Source) -> Self {
        Self { source, dict: Dict::new() }
    }

    /// Returns the defaults of all flags.
    pub(crate) fn defaults() -> Self {
        let mut layer = Self::new(Source::Default);
        for flag in flags::all() {
            let value = value::parse(flag, flag.default).unwrap_or_else(|_| Value::from(flag.default));
            layer.set(flag.name, value);
        }
        layer
    }

    /// Sets a flag, and replaces an earlier value.
    pub(crate) fn set(&mut self, flag: &str, value: Value) {
        self.dict.insert(flag.to_owned(), value);
    }

    fn get(&self, flag: &str) -> Option<&Value> {
        self.dict.get(flag)
    }
}

/// All layers, lowest first, and the errors in them.
#[derive(Debug)]
pub(crate) struct Layers {
    defaults: Layer,
    layers: Vec<Layer>,
    pub(crate) explicit: BTreeSet<&'static str>,
    pub(crate) late: Vec<(&'static str, String)>,
    /// Probable errors with which etcd starts.
    pub(crate) warnings: Vec<String>,
}

impl Layers {
    pub(crate) fn new() -> Self {
        let (layers, explicit, late, warnings) = Default::default();
        Self { defaults: Layer::defaults(), layers, explicit, late, warnings }
    }

    /// Adds a layer of texts on top. `describe` returns the message for an invalid value.
    pub(crate) fn push_texts(
        &mut self,
        source: Source,
        values: &[(&'static FlagSpec, String)],
        describe: impl Fn(&FlagSpec, &str, &str) -> String,
    ) -> Vec<String> {
        let mut errors = Vec::new();
        let mut layer = Layer::new(source);
        for (flag, text) in values {
            self.warnings.extend(value::warning(flag, text));
            match value::parse(flag, text) {
                Ok(value) => {
                    self.late.retain(|(name, _)| *name != flag.name);
                    layer.set(flag.name, value);
                }
                Err(BadValue::Unknown) => self.late.push((flag.name, text.clone())),
                Err(BadValue::Syntax(reason)) => {
                    let shown = if flag.secret { "***" } else { text.as_str() };
                    let error = describe(flag, shown, &reason);
                    if flag.is_removed() && layer.source != Source::Argument {
                        self.warnings.push(format!("{error}; it is ignored"));
                        continue;
                    }
                    errors.push(error);
                }
            }
            self.explicit.insert(flag.name);
        }
        self.layers.push(layer);
        errors
    }

    /// Adds a layer of values from the file on top.
    pub(crate) fn push_values(&mut self, source: Source, values: Vec<(&'static FlagSpec, Value)>) {
        let mut layer = Layer::new(source);
        for (flag, value) in values {
            self.explicit.insert(flag.name);
            layer.set(flag.name, value);
        }
        self.layers.push(layer);
    }

    /// Ignores a removed setting with a warning, like etcd 3.7, if it is set. A flag on the command line is kept,
    /// because etcd refuses it too.
    pub(crate) fn ignore_removed(&mut self, flag: &'static str, reason: &str) {
        if !matches!(self.find(flag), Some((_, Source::Variable | Source::File(_)))) {
            return;
        }
        for layer in &mut self.layers {
            layer.dict.remove(flag);
        }
        self.explicit.remove(flag);
        self.warnings.push(format!("the setting {flag} is ignored, as in etcd 3.7: {reason}"));
    }

    /// Moves values from old flag names to the new ones. Returns errors and warnings.
    pub(crate) fn rename(&mut self) -> (Vec<String>, Vec<String>) {
        let (mut errors, mut warnings) = (Vec::new(), Vec::new());
        let mut top = Layer::new(Source::Derived);
        for (old, new) in ALIASES {
            if self.explicit.contains(new) {
                self.ignore_removed(old, &format!("--{new} is set"));
            }
            let Some(value) = self.take_explicit(old) else { continue };
            if self.explicit.contains(new) {
                errors.push(format!(
                    "cannot set --{old} and --{new} at the same time, please use --{new} only"
                ));
            }
            warnings.push(format!("--{old} is deprecated; use --{new} instead"));
            self.explicit.insert(new);
            top.set(new, value);
        }
        let mut gates = self.text("feature-gates");
        for (old, gate) in GATES {
            let is_named = gates.split(',').any(|item| item.split('=').next().map(str::trim) == Some(gate));
            if is_named {
                self.ignore_removed(old, &format!("the feature gate {gate} is set"));
            }
            let Some(value) = self.take_explicit(old).and_then(|value| value.to_bool()) else { continue };
            if is_named {
                let set =
                    gates::parse(&gates).ok().and_then(|gates| gates.get(gate).copied()).unwrap_or_default();
                errors.push(format!(
                    "cannot specify both flags: --{old}={value} and --feature-gates={gate}={set} at the same \
                     time, please just use --feature-gates={gate}={set}"
                ));
            }
            warnings.push(format!("--{old} is deprecated; use --feature-gates={gate}={value} instead"));
            let comma = if gates.is_empty() { "" } else { "," };
            gates = format!("{gates}{comma}{gate}={value}");
            top.set("feature-gates", Value::from(gates.as_str()));
        }
        if self.take_explicit("debug").and_then(|value| value.to_bool()) == Some(true) {
            warnings.push("--debug is deprecated; use --log-level=debug instead".to_owned());
            if !self.explicit.contains("log-level") {
                top.set("log-level", Value::from("debug"));
            }
        }
        self.layers.push(top);
        (errors, warnings)
    }

    /// Returns the value of a flag and its source.
    pub(crate) fn find(&self, flag: &str) -> Option<(&Value, &Source)> {
        let all = self.layers.iter().rev().chain([&self.defaults]);
        all.filter_map(|layer| Some((layer.get(flag)?, &layer.source))).next()
    }

    /// Returns whether the flag is not at its default.
    pub(crate) fn differs(&self, flag: &str) -> bool {
        let set = self.layers.iter().rev().find_map(|layer| layer.get(flag));
        set.is_some_and(|value| Some(value) != self.defaults.get(flag))
    }

    /// Returns invalid words that etcd reports only when it validates the whole configuration.
    pub(crate) fn late(&self) -> &LateWords {
        &self.late
    }

    /// Merges the layers.
    ///
    /// # Errors
    /// If the table of flags does not match [`Config`]. The values themselves were checked before.
    pub(crate) fn extract(&self) -> Result<Config, Box<figment::Error>> {
        let bottom = Figment::new().merge(self.defaults.clone());
        let figment = self.layers.iter().cloned().fold(bottom, Figment::merge);
        let mut config: Config = figment.extract().map_err(Box::new)?;
        config.discovery = figment.extract().map_err(Box::new)?;
        config.autopilot = figment.extract().map_err(Box::new)?;
        config.client_tls = figment.extract().map_err(Box::new)?;
        config.peer_tls = figment.extract().map_err(Box::new)?;
        config.tracing = figment.extract().map_err(Box::new)?;
        config.v2_proxy = figment.extract().map_err(Box::new)?;
        config.explicit.clone_from(&self.explicit);
        Ok(config)
    }

    fn take_explicit(&self, flag: &str) -> Option<Value> {
        self.layers.iter().rev().find_map(|layer| layer.get(flag)).cloned()
    }

    fn text(&self, flag: &str) -> String {
        self.take_explicit(flag).and_then(|value| value.into_string()).unwrap_or_default()
    }
}
