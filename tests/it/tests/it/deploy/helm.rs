//! Renders the chart with Helm, as if a Kubernetes cluster with given objects were there.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use etcd_it::{Scratch, foreign};
use serde_json::{Value, json};

use super::{check, deployed};

/// The objects of one namespace, by kind and name.
#[derive(Debug, Clone, Default)]
pub(crate) struct Objects(BTreeMap<(String, String), Value>);

impl Objects {
    /// Parses YAML documents.
    pub(crate) fn parse(yaml: &str) -> Self {
        let mut objects = Self::default();
        objects.extend(serde_saphyr::from_multiple::<Value>(yaml).unwrap());
        objects
    }

    /// Returns an object, or `null`.
    pub(crate) fn get(&self, kind: &str, name: &str) -> &Value {
        self.0.get(&(kind.to_owned(), name.to_owned())).unwrap_or(&Value::Null)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Value> {
        self.0.values()
    }

    /// Sets the field of an object at this path of keys.
    pub(crate) fn set(&mut self, kind: &str, name: &str, path: &[&str], value: Value) {
        let object = self.0.get_mut(&(kind.to_owned(), name.to_owned())).expect("the object exists");
        *path.iter().fold(object, |field, key| &mut field[key]) = value;
    }

    /// Reports the pods of the StatefulSet, which all have its current template. `ready` has an item for each one.
    pub(crate) fn set_pods(&mut self, ready: &[bool]) {
        self.set("StatefulSet", "etcd", &["status", "updatedReplicas"], ready.len().into());
        self.0.retain(|(kind, _), _| kind != "Pod");
        self.extend(ready.iter().enumerate().map(|(ordinal, is_ready)| {
            let condition = json!({ "type": "Ready", "status": if *is_ready { "True" } else { "False" } });
            let metadata = json!({ "name": format!("etcd-{ordinal}") });
            json!({ "kind": "Pod", "metadata": metadata, "status": { "conditions": [condition] } })
        }));
    }

    /// Returns the result of the chart's `_lookup.tpl`.
    fn lookup(&self) -> Value {
        let find = |kind, name| Some(self.get(kind, name)).filter(|found| !found.is_null()).cloned();
        json!({
            "connected": true,
            "statefulSet": find("StatefulSet", "etcd").unwrap_or_else(|| json!({})),
            "pods": self.iter().filter(|object| object["kind"] == "Pod").collect::<Vec<_>>(),
            "job": find("Job", "etcd-wait").unwrap_or_else(|| json!({})),
            "founded": find("ConfigMap", "etcd-founded").unwrap_or_else(|| json!({})),
        })
    }
}

/// Creates or replaces objects.
impl Extend<Value> for Objects {
    fn extend<T: IntoIterator<Item = Value>>(&mut self, objects: T) {
        let text = |field: &Value| field.as_str().expect("an object has a kind and a name").to_owned();
        let keyed = |object: Value| ((text(&object["kind"]), text(&object["metadata"]["name"])), object);
        self.0.extend(objects.into_iter().map(keyed));
    }
}

/// Helm, for the release `etcd` in the namespace `default`.
pub(crate) struct Helm {
    program: PathBuf,
    /// Has a copy of the chart, in which a constant replaces the only template that reads from Kubernetes.
    scratch: Scratch,
}

impl Helm {
    /// Returns `None` if Helm is not installed. The test is then listed as skipped.
    pub(crate) fn find() -> Option<Self> {
        let helm = Self { program: foreign("helm")?, scratch: Scratch::new() };
        check(Command::new("cp").arg("-R").arg(deployed("chart")).arg(helm.scratch.join("chart")));
        Some(helm)
    }

    /// Returns a command that runs in the root of the repository, without the user's Kubernetes cluster.
    pub(super) fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.current_dir(deployed("..")).env("KUBECONFIG", self.scratch.join("no-cluster"));
        command.env("HELM_NAMESPACE", "default");
        command
    }

    /// Returns the objects of `helm template` with these options, or its error.
    pub(crate) fn template(&self, options: &str) -> Result<Objects, String> {
        self.render(deployed("chart"), options)
    }

    /// Returns the objects and hooks that `helm install` or `helm upgrade` would apply to `cluster`, or its error.
    pub(crate) fn upgrade(&self, cluster: &Objects, options: &str) -> Result<Objects, String> {
        let chart = self.scratch.join("chart");
        std::fs::write(chart.join("found.json"), cluster.lookup().to_string()).unwrap();
        let lookup = r#"{{ define "etcd.lookup" }}{{ .Files.Get "found.json" }}{{ end }}"#;
        std::fs::write(chart.join("templates/_lookup.tpl"), lookup).unwrap();
        self.render(chart, options)
    }

    fn render(&self, chart: PathBuf, options: &str) -> Result<Objects, String> {
        let mut command = self.command();
        let output = command.args(["template", "etcd"]).arg(chart).args(options.split_whitespace()).output();
        let output = output.unwrap();
        if output.status.success() {
            Ok(Objects::parse(&String::from_utf8(output.stdout).unwrap()))
        } else {
            Err(String::from_utf8_lossy(&output.stderr).into_owned())
        }
    }
}
