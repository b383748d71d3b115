//! Runs a command as a container runtime would run it in the image of `deploy/docker/Dockerfile`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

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
    pub(super) fn of_image(dockerfile: &str) -> Self {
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
