//! Does the work of the kubelet and of the name server. Each pod has a host of its own, with its volumes.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, chown};

use etcd_it::is_go_3_4;
use etcd_testkit::Zone;
use serde_json::Value;

use crate::deploy::helm::Objects;
use crate::guide::container::{Container, list, text};
use crate::guide::ground::Ground;
use crate::guide::machines::{Machines, Running};
use crate::guide::network::{Network, address};

const RESOLVER: &str = "search default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n";

const JOB_HOST: &str = "myetcd";

/// The pods of the StatefulSet `etcd`, by their ordinal.
pub(super) struct Pods {
    pods: BTreeMap<usize, Pod>,
    machines: Machines,
}

struct Pod {
    template: Value,
    container: Container,
    process: Running,
}

impl Pods {
    /// Returns `None` if network namespaces cannot be created. The test is then listed as skipped.
    pub(super) fn new() -> Option<Self> {
        if is_go_3_4() {
            return None;
        }
        let Some(mut network) = Network::new() else {
            etcd_it::skip("network namespaces cannot be created");
            return None;
        };
        network.configure_resolvers(RESOLVER);
        network.set_zone(&Zone::new("."));
        let machines = Machines::new(Ground::Namespaces(network));
        machines.use_own_tools();
        Some(Self { pods: BTreeMap::new(), machines })
    }

    pub(super) fn ordinals(&self) -> Vec<usize> {
        self.pods.keys().copied().collect()
    }

    pub(super) fn template(&self, ordinal: usize) -> &Value {
        &self.pods[&ordinal].template
    }

    /// Starts pods with the current template. The name of a member with a cluster size only appears when it is live, so
    /// it starts without its own record, and sees those of the others appear one by one.
    pub(super) fn start(&mut self, ordinals: &[usize], objects: &Objects) {
        let template = &objects.get("StatefulSet", "etcd")["spec"]["template"];
        for &ordinal in ordinals {
            self.write_volumes(ordinal, template, objects);
            let mut container = container(&format!("etcd-{ordinal}"), template, objects);
            let has_size = container.command.iter().any(|flag| flag.starts_with("--cluster-size"));
            if has_size {
                container.environment.insert("ETCD_STABILIZATION_TIME".to_owned(), "2s".to_owned());
            }
            let process = self.machines.start(&host(ordinal), &container.start());
            self.pods.insert(ordinal, Pod { template: template.clone(), container, process });
            if has_size {
                self.wait_for_probe(ordinal, "startupProbe");
                self.wait_for_probe(ordinal, "livenessProbe");
            }
            self.publish(objects);
        }
    }

    pub(super) fn start_job(&mut self, template: &Value, objects: &Objects) -> Running {
        self.machines.start(JOB_HOST, &container("job", template, objects).start())
    }

    /// Stops pods at the same time, and removes their names.
    pub(super) fn stop(&mut self, ordinals: &[usize], objects: &Objects) {
        std::thread::scope(|scope| {
            for pod in ordinals.iter().map(|ordinal| self.pods.remove(ordinal).expect("the pod runs")) {
                scope.spawn(|| pod.process.stop());
            }
        });
        self.publish(objects);
    }

    /// Runs a command in a pod until it succeeds, and returns its output.
    pub(super) fn exec(&self, ordinal: usize, command: &str) -> String {
        let words: Vec<&str> = command.split(' ').collect();
        self.machines.run(&host(ordinal), &self.pods[&ordinal].container.exec(&words))
    }

    /// Waits until a probe of a pod succeeds.
    pub(super) fn wait_for_probe(&self, ordinal: usize, probe: &str) {
        let url = self.probe_url(ordinal, probe);
        self.machines.run(&host(ordinal), &format!("curl --fail-with-body --silent --max-time 5 {url}"));
    }

    /// Waits until the readiness probe of a pod fails with this text.
    pub(super) fn wait_for_reason(&self, ordinal: usize, reason: &str) {
        let url = self.probe_url(ordinal, "readinessProbe");
        let script =
            format!("curl --silent --max-time 5 {url} | tee response; grep -q -e '{reason}' response");
        self.machines.run(&host(ordinal), &script);
    }

    pub(super) fn delete_volume(&self, ordinal: usize) {
        fs::remove_dir_all(self.machines.directory(&host(ordinal)).join("data")).unwrap();
    }

    /// Updates the files of ConfigMaps and Secrets in the running pods.
    pub(super) fn update_volumes(&self, objects: &Objects) {
        for (ordinal, pod) in &self.pods {
            self.write_volumes(*ordinal, &pod.template, objects);
        }
    }

    fn probe_url(&self, ordinal: usize, probe: &str) -> String {
        let container = &self.template(ordinal)["spec"]["containers"][0];
        let request = &container[probe]["httpGet"];
        let port = list(&container["ports"]).iter().find(|port| port["name"] == request["port"]).unwrap();
        format!("http://{}:{}{}", address(&host(ordinal)), port["containerPort"], text(&request["path"]))
    }

    fn write_volumes(&self, ordinal: usize, template: &Value, objects: &Objects) {
        let number = |value: &Value| value.as_u64().map(|number| u32::try_from(number).unwrap());
        let group = number(&template["spec"]["securityContext"]["fsGroup"]);
        for volume in list(&template["spec"]["volumes"]) {
            let (source, files) = match (&volume["configMap"], &volume["secret"]) {
                (map, Value::Null) => (map, &objects.get("ConfigMap", text(&map["name"]))["data"]),
                (_, secret) => (secret, &objects.get("Secret", text(&secret["secretName"]))["stringData"]),
            };
            let mode = fs::Permissions::from_mode(number(&source["defaultMode"]).unwrap_or(0o644));
            let directory = self.machines.directory(&host(ordinal)).join(text(&volume["name"]));
            fs::create_dir_all(&directory).unwrap();
            for (name, content) in files.as_object().expect("the source of the volume exists") {
                let new = directory.join("..new");
                fs::write(&new, text(content)).unwrap();
                fs::set_permissions(&new, mode.clone()).unwrap();
                chown(&new, None, group).unwrap();
                fs::rename(new, directory.join(name)).unwrap();
            }
        }
    }

    /// Serves the records of the StatefulSet's headless Service.
    ///
    /// # Source
    /// Kubernetes DNS-Based Service Discovery, section 2.4.
    fn publish(&mut self, objects: &Objects) {
        let name = text(&objects.get("StatefulSet", "etcd")["spec"]["serviceName"]);
        let service = &objects.get("Service", name)["spec"];
        assert!(service["clusterIP"] == "None" && service["publishNotReadyAddresses"] == true, "{service}");
        let domain = format!("{name}.default.svc.cluster.local");
        let mut zone = Zone::new(".");
        for ordinal in self.ordinals() {
            let (pod, ip) = (format!("etcd-{ordinal}.{domain}"), address(&host(ordinal)));
            zone = zone.address(&pod, ip).address(&domain, ip).pointer(ip, &pod);
            for port in list(&service["ports"]) {
                let number = u16::try_from(port["port"].as_u64().unwrap()).unwrap();
                zone = zone.service_of(&domain, text(&port["name"]), &pod, number);
            }
        }
        let Ground::Namespaces(network) = &mut self.machines.ground else { unreachable!("see `new`") };
        network.set_zone(&zone);
    }
}

fn host(ordinal: usize) -> String {
    format!("infra{ordinal}")
}

/// Returns the container of a pod, with the variables that it gets now.
fn container(name: &str, template: &Value, objects: &Objects) -> Container {
    Container::of_pod(&template["spec"], |source| match source["fieldRef"]["fieldPath"].as_str() {
        Some("metadata.name") => Some(name.to_owned()),
        Some("metadata.namespace") => Some("default".to_owned()),
        _ => {
            let key = &source["configMapKeyRef"];
            let value = objects.get("ConfigMap", text(&key["name"]))["data"][text(&key["key"])].as_str();
            assert!(value.is_some() || key["optional"] == true, "the container cannot start without {key}");
            value.map(str::to_owned)
        }
    })
}
