//! The commands of `helm` and `kubectl` that `deploy/README.md` uses.

use serde_json::json;

use super::cluster::Cluster;
use crate::deploy::helm::Objects;
use crate::deploy::{deployed, read};

impl Cluster {
    /// Like [`run`](Self::run), for a command that must be in `deploy/README.md`.
    pub(super) fn run_documented(&mut self, command: &str) {
        let page = read("README.md").replace("\\\n", "");
        let is_it =
            |line: &str| line.split_whitespace().take_while(|word| *word != "#").eq(command.split(' '));
        assert!(page.lines().any(is_it), "deploy/README.md does not have `{command}`");
        self.run(command);
    }

    /// Runs a command, and then all that Kubernetes does because of it. Returns the output of `kubectl exec`.
    pub(super) fn run(&mut self, command: &str) -> String {
        let ordinal = |name: &str| name.rsplit('-').next().unwrap().parse().unwrap();
        match command.split(' ').collect::<Vec<_>>()[..] {
            ["kubectl", "exec", pod, "--", ref words @ ..] => {
                return self.exec(ordinal(pod), &words.join(" "));
            }
            ["helm", "install", "etcd", "deploy/chart", ref options @ ..]
            | ["helm", "upgrade", "etcd", "deploy/chart", "--reuse-values", ref options @ ..] => {
                // This cluster has no owners of objects and fields.
                let is_value = |word: &&str| !["--take-ownership", "--server-side=false"].contains(word);
                self.upgrade(&options.iter().copied().filter(is_value).collect::<Vec<_>>().join(" "));
            }
            ["kubectl", "apply", "--filename", directory] => {
                let files = std::fs::read_dir(deployed("..").join(directory)).unwrap();
                let texts = files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap());
                self.apply(&Objects::parse(&texts.collect::<Vec<_>>().join("---\n")));
            }
            ["kubectl", "create", "configmap", name, literal] => {
                let (key, value) = literal.strip_prefix("--from-literal=").unwrap().split_once('=').unwrap();
                let object =
                    json!({ "kind": "ConfigMap", "metadata": { "name": name }, "data": { key: value } });
                self.apply(&Objects::parse(&object.to_string()));
            }
            ["kubectl", "delete", "pvc", claim, "--wait=false"] => self.delete_claim(ordinal(claim)),
            ["kubectl", "delete", "pod", pod] => self.delete_pod(ordinal(pod)),
            _ => panic!("this test does not know the command `{command}`"),
        }
        String::new()
    }
}
