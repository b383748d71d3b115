//! Checks the systemd units.

use std::path::PathBuf;
use std::process::Command;

use etcd_it::{Scratch, discovery_service, foreign, is_go_3_4, server};

use super::{check, deployed};

#[test]
fn systemd_accepts_the_units() {
    if is_go_3_4() {
        return;
    }
    let Some(systemd_analyze) = foreign("systemd-analyze") else { return };
    let scratch = Scratch::new();
    let mut units: Vec<PathBuf> = Vec::new();
    for file in std::fs::read_dir(deployed("systemd")).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "service" || extension == "timer") {
            // systemd also checks that the programs exist, but they are not installed.
            let text = std::fs::read_to_string(&path).unwrap();
            let text =
                text.replace("ExecStart=etcd ", &format!("ExecStart={} ", server().display())).replace(
                    "ExecStart=etcd-discovery-service",
                    &format!("ExecStart={}", discovery_service().display()),
                );
            let unit = scratch.join(path.file_name().unwrap().to_str().unwrap());
            std::fs::write(&unit, text).unwrap();
            units.push(unit);
        }
    }
    assert!(units.len() >= 4, "{units:?}");
    check(Command::new(systemd_analyze).args(["verify", "--man=no"]).args(units));
}
