//! Does the work of Helm and of the controllers of Kubernetes, in their order and with the least favourable timing:
//! hooks begin before the pods, and a changed ConfigMap reaches the running pods last.

use std::collections::BTreeSet;

use etcd_it::Scratch;
use etcd_testkit::{Authority, Leaf};
use serde_json::{Value, json};

use super::pods::Pods;
use crate::deploy::helm::{Helm, Objects};
use crate::guide::container::{text, words};

/// A Kubernetes cluster with the StatefulSet `etcd` in the namespace `default`.
pub(super) struct Cluster {
    objects: Objects,
    pods: Pods,
    /// The pods whose volume disappears with them.
    deleted_claims: BTreeSet<usize>,
    helm: Option<Helm>,
    /// The options of all commands of Helm so far.
    values: String,
    authorities: Scratch,
}

impl Cluster {
    /// Returns `None` if pods cannot run on this machine.
    pub(super) fn new(helm: Option<Helm>) -> Option<Self> {
        Some(Self {
            objects: Objects::default(),
            pods: Pods::new()?,
            deleted_claims: BTreeSet::new(),
            helm,
            values: String::new(),
            authorities: Scratch::new(),
        })
    }

    pub(super) const fn pods(&self) -> &Pods {
        &self.pods
    }

    /// Installs or upgrades the release. Returns when its hooks have run.
    pub(super) fn upgrade(&mut self, options: &str) {
        self.values = format!("{} {options}", self.values);
        let helm = self.helm.as_ref().expect("the test has Helm");
        let rendered = helm.upgrade(&self.objects, &self.values).unwrap();
        let weight = |object: &Value| -> Option<i32> {
            Some(object["metadata"]["annotations"]["helm.sh/hook-weight"].as_str()?.parse().unwrap())
        };
        let mut objects: Vec<&Value> = rendered.iter().collect();
        objects.sort_by_key(|object| weight(object));
        for object in objects {
            self.store(object);
            if object["kind"] == "Job" {
                let mut job = self.pods.start_job(&object["spec"]["template"], &self.objects);
                self.reconcile();
                assert_eq!(job.exit_code(), Some(0), "{}", job.log());
                self.objects.set(
                    "Job",
                    text(&object["metadata"]["name"]),
                    &["status", "succeeded"],
                    1.into(),
                );
            }
        }
    }

    pub(super) fn apply(&mut self, objects: &Objects) {
        objects.iter().for_each(|object| self.store(object));
        self.reconcile();
    }

    /// Runs a command in a pod until it succeeds, and returns its output.
    pub(super) fn exec(&self, ordinal: usize, command: &str) -> String {
        self.pods.exec(ordinal, command)
    }

    pub(super) fn delete_claim(&mut self, ordinal: usize) {
        self.deleted_claims.insert(ordinal);
    }

    pub(super) fn delete_pod(&mut self, ordinal: usize) {
        self.stop(&[ordinal]);
        if self.deleted_claims.remove(&ordinal) {
            self.pods.delete_volume(ordinal);
        }
        self.reconcile();
    }

    /// Starts all pods again with empty volumes, and does not wait until they are ready.
    pub(super) fn lose_all_volumes(&mut self) {
        let all = self.pods.ordinals();
        self.pods.stop(&all, &self.objects);
        all.iter().for_each(|ordinal| self.pods.delete_volume(*ordinal));
        self.pods.start(&all, &self.objects);
    }

    fn store(&mut self, object: &Value) {
        let old = self.objects.get("StatefulSet", "etcd");
        if object["kind"] == "StatefulSet" && !old.is_null() {
            for field in ["selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"] {
                assert_eq!(object["spec"][field], old["spec"][field], "Kubernetes refuses to change {field}");
            }
        }
        if object["kind"] == "Certificate" {
            self.objects.extend([self.issue(&object["spec"])]);
        }
        self.objects.extend([object.clone()]);
    }

    /// Returns the Secret that cert-manager creates for a Certificate.
    fn issue(&self, spec: &Value) -> Value {
        let directory = self.authorities.path();
        let authority = Authority::open_or_create(directory, text(&spec["issuerRef"]["name"]), 1).unwrap();
        let hosts = ["dnsNames", "ipAddresses"].map(|key| words(&spec[key]).unwrap_or_default()).concat();
        let files = authority.issue(directory, "tls", &Leaf { hosts: &hosts, ..Leaf::default() }).unwrap();
        let [ca, cert, key] =
            [authority.cert(), &files.cert, &files.key].map(|path| std::fs::read_to_string(path).unwrap());
        let data = json!({ "ca.crt": ca, "tls.crt": cert, "tls.key": key });
        json!({ "kind": "Secret", "metadata": { "name": spec["secretName"] }, "stringData": data })
    }

    /// Acts like the controller of a StatefulSet with the policy `Parallel`. It creates and deletes pods at once. Then
    /// it replaces the outdated ones, from the last to the first, and only waits for those that it has passed.
    ///
    /// # Source
    /// Kubernetes `pkg/controller/statefulset/stateful_set_control.go`, `updateStatefulSet`.
    fn reconcile(&mut self) {
        let spec = self.objects.get("StatefulSet", "etcd")["spec"].clone();
        assert_eq!(spec["podManagementPolicy"], "Parallel");
        let replicas = usize::try_from(spec["replicas"].as_u64().unwrap()).unwrap();
        let (kept, surplus): (Vec<_>, Vec<_>) = self.pods.ordinals().into_iter().partition(|n| *n < replicas);
        let missing: Vec<usize> = (0..replicas).filter(|ordinal| !kept.contains(ordinal)).collect();
        self.pods.start(&missing, &self.objects);
        if !surplus.is_empty() {
            self.stop(&surplus);
        }
        for ordinal in (0..replicas).rev() {
            if *self.pods.template(ordinal) != spec["template"] {
                self.stop(&[ordinal]);
                self.pods.start(&[ordinal], &self.objects);
            }
            self.pods.wait_for_probe(ordinal, "readinessProbe");
        }
        self.objects.set_pods(&vec![true; replicas]);
        self.pods.update_volumes(&self.objects);
    }

    /// Stops pods, and checks that the others are a quorum.
    fn stop(&mut self, ordinals: &[usize]) {
        self.pods.stop(ordinals, &self.objects);
        self.exec(self.pods.ordinals()[0], "etcdctl put quorum yes");
    }
}
