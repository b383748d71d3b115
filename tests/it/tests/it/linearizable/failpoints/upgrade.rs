//! A member ends while it converts a database of the first format.

use std::path::Path;

use etcd_it::{Server, is_go_3_4};

use crate::old_data::{check, unpack, versions};

pub(super) const UPGRADE: &str = "upgradeBeforeRename";

#[test]
fn an_interrupted_upgrade_is_repeated_and_leaves_no_files() {
    if is_go_3_4() {
        return;
    }
    let version = versions().join("0.1.0");
    let member = unpack(&version);
    for _ in 0..2 {
        let setting = format!("{UPGRADE}=panic");
        let server =
            Server::start_with(&member.scratch, member.arguments(), &[("GOFAIL_FAILPOINTS", &setting)]);
        assert_eq!(server.wait().code, Some(2));
    }
    check(&member, &version);
    // The member writes its small files at some moment after its start.
    let is_small = |path: &Path| {
        ["timeline", "floors", "scrubbed"].iter().any(|name| path.file_stem().unwrap() == *name)
    };
    let count = |directory| {
        let names = std::fs::read_dir(member.spec.data_dir.join(directory)).unwrap();
        names.filter(|entry| !is_small(&entry.as_ref().unwrap().path())).count()
    };
    assert_eq!((count("member/snap"), count("member/snap/values")), (2, 1));
}
