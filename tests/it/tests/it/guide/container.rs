//! Runs a command as a container runtime would run it in the image of `deploy/docker/Dockerfile`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde_json::Value;

use crate::deploy::read;

/// The image, and the settings of one container.
#[derive(Debug, Clone, Default)]
pub(super) struct Container {
    pub(super) entrypoint: Vec<String>,
    pub(super) command: Vec<String>,
    pub(super) environment: BTreeMap<String, String>,
    /// Paths in the container, and the directories of the host that are mounted there.
    pub(super) mounts: BTreeMap<String, String>,
    pub(super) user: u64,
    directory: String,
    /// Paths in the image, and the programs that are copied there.
    programs: Vec<(String, String)>,
}

impl Container {
    /// Reads the image. Its volumes are the directory `volume` of the host.
    pub(super) fn of_image() -> Self {
        let dockerfile = read("docker/Dockerfile");
        let mut image = Self { directory: "/".to_owned(), ..Self::default() };
        for line in dockerfile.lines().filter(|line| !line.starts_with('#')) {
            match line.split_once(' ').expect("an instruction") {
                ("FROM", "scratch") | ("EXPOSE", _) => {}
                ("COPY", words) => {
                    let (names, to) = words.rsplit_once(' ').unwrap();
                    image
                        .programs
                        .extend(names.split(' ').map(|name| (format!("{to}{name}"), name.to_owned())));
                }
                ("ENV", pairs) => {
                    let pairs = pairs.split(' ').map(|pair| pair.split_once('=').unwrap());
                    image.environment.extend(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
                }
                ("WORKDIR", path) => path.clone_into(&mut image.directory),
                ("VOLUME", path) => _ = image.mounts.insert(path.to_owned(), "volume".to_owned()),
                ("ENTRYPOINT", list) => image.entrypoint = serde_json::from_str(list).unwrap(),
                ("CMD", list) => image.command = serde_json::from_str(list).unwrap(),
                _ => panic!("this test does not know the instruction {line}"),
            }
        }
        image
    }

    /// Returns the first container of a pod. Each volume is the directory of the host with the volume's name.
    /// `value_from` returns the value of a variable from its source, or `None` if the variable is not set.
    pub(super) fn of_pod(spec: &Value, value_from: impl Fn(&Value) -> Option<String>) -> Self {
        let (mut pod, container) = (Self::of_image(), &spec["containers"][0]);
        for variable in list(&container["env"]) {
            let value = variable["value"].as_str().map(str::to_owned);
            if let Some(value) = value.or_else(|| value_from(&variable["valueFrom"])) {
                pod.environment.insert(text(&variable["name"]).to_owned(), value);
            }
        }
        // A command replaces both the entry point and the command of the image.
        if let Some(command) = words(&container["command"]) {
            (pod.entrypoint, pod.command) = (command, Vec::new());
        }
        pod.command = words(&container["args"]).unwrap_or(pod.command);
        for word in pod.entrypoint.iter_mut().chain(&mut pod.command) {
            for (name, value) in &pod.environment {
                *word = word.replace(&format!("$({name})"), value);
            }
        }
        for mount in list(&container["volumeMounts"]) {
            pod.mounts.insert(text(&mount["mountPath"]).to_owned(), text(&mount["name"]).to_owned());
        }
        pod.user = spec["securityContext"]["runAsUser"].as_u64().unwrap_or_default();
        pod
    }

    /// Returns the script that starts the container on a host.
    pub(super) fn start(&self) -> String {
        self.exec(&[self.entrypoint.clone(), self.command.clone()].concat())
    }

    /// Returns the script that runs a command in the container. Each script of a host has its own mounts.
    ///
    /// The root is read-only. Besides the image, it only has the C library, because the programs of tests are not
    /// static, and the files that a runtime adds.
    pub(super) fn exec(&self, words: &[impl AsRef<str>]) -> String {
        let Self { user, directory, .. } = self;
        let mut script = String::from(
            r#"mkdir -p root; mount -t tmpfs -o mode=755 tmpfs root
            add() {
                if [ -d "$1" ]; then mkdir -p "root$2"; else mkdir -p "root${2%/*}"; touch "root$2"; fi
                mount --bind "$1" "root$2"
            }
            for path in /lib /lib64 /proc /dev/null /dev/urandom /etc/hosts /etc/resolv.conf; do
                if [ -e $path ]; then add $path $path; fi
            done
            "#,
        );
        for (path, name) in &self.programs {
            writeln!(script, r#"add "$(command -v {name})" {path}"#).unwrap();
        }
        for (path, source) in &self.mounts {
            writeln!(script, "mkdir -p {source}; chown {user}:{user} {source}; add {source} {path}").unwrap();
        }
        let variables = self.environment.iter().map(|(name, value)| format!(" '{name}={value}'"));
        let words = words.iter().map(|word| format!(" '{}'", word.as_ref()));
        format!(
            "{script}mkdir -p root{directory}; mount -o remount,bind,ro root\n\
             exec env -i{} \"$(command -v unshare)\" --root=root --wd={directory} --setuid={user} --setgid={user}{}",
            variables.collect::<String>(),
            words.collect::<String>()
        )
    }
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

/// Returns a list of texts, or `None` if the key is missing.
pub(super) fn words(value: &Value) -> Option<Vec<String>> {
    serde_json::from_value(value.clone()).expect("a list of texts")
}

/// Returns the items of a list; none if the key is missing.
pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
