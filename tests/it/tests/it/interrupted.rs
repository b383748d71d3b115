//! `etcdutl` is killed while it writes a member. There is always a whole database under the final name, or none.

use std::collections::BTreeSet;
use std::fs;
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use etcd_it::{Ctl, etcdutl, is_go_3_4, runtime};
use etcd_testkit::Signal;

use crate::load::connect;
use crate::single_member::SingleMember;

/// The tool is killed when it starts, and after each quarter of the data.
const QUARTERS: u64 = 4;

fn utl(arguments: &[&str]) -> Command {
    let mut command = Command::new(etcdutl());
    command.args(arguments).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn hash(database: &Path) -> String {
    let output = utl(&["hashkv", database.to_str().unwrap()]).output().unwrap();
    assert!(output.status.success(), "{database:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Runs the tool, and kills it when the new `database` has this size on the disk, unless the tool ends before.
/// Returns whether it has left an unfinished database.
fn kill_at(arguments: &[&str], database: &Path, bytes: u64) -> bool {
    let size = || {
        let segments = fs::read_dir(etcd_storage::values_directory(database)).into_iter().flatten().flatten();
        let files = segments.map(|entry| entry.path()).chain([database.to_owned()]);
        files.filter_map(|path| Some(path.metadata().ok()?.blocks() * 512)).sum::<u64>()
    };
    let target = size() + bytes;
    let mut tool = utl(arguments).spawn().unwrap();
    while size() < target && tool.try_wait().unwrap().is_none() {
        std::thread::yield_now();
    }
    let _ended = tool.kill();
    tool.wait().unwrap();
    database.exists()
}

fn finish(arguments: &[&str]) {
    let output = utl(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Checks that the name of each kept directory tells the type of its database.
fn check_names(data_dir: &Path) {
    for entry in fs::read_dir(data_dir).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        for (start, is_go) in [("member.go-", true), ("member.rust-", false)] {
            if name.starts_with(start) {
                assert_eq!(is_of_go_etcd(&path.join("snap/db")), is_go, "{name}");
            }
        }
    }
}

fn is_of_go_etcd(database: &Path) -> bool {
    let mut start = [0; 20];
    fs::File::open(database).unwrap().read_exact(&mut start).unwrap();
    start[16..] == 0xED0C_DAED_u32.to_le_bytes()
}

#[test]
fn a_conversion_or_a_restore_can_be_killed_at_any_time() {
    if is_go_3_4() {
        return;
    }
    let lone = SingleMember::new();
    let server = lone.start();
    let Some(ctl) = Ctl::new(&[lone.spec.client_url()]) else { return };
    runtime().block_on(async {
        let mut client = connect(&lone.spec.client_url()).await;
        for number in 0..200 {
            // The values must not shrink, or there would be no time to kill the tool.
            let mut value = vec![0; 40_000];
            rand::fill(value.as_mut_slice());
            client.put(format!("k/{number}"), value, None).await.unwrap();
        }
    });
    let backup = lone.scratch.text("backup.db");
    let _saved = ctl.ok(&["snapshot", "save", &backup]);
    server.signal(Signal::TERM);
    let _ended = server.wait();
    let data_dir = &lone.spec.data_dir;
    let database = data_dir.join("member/snap/db");
    let (expected, whole) = (hash(&database), fs::metadata(&backup).unwrap().len());

    let mut interrupted = BTreeSet::new();
    for quarter in 0..=QUARTERS {
        let bytes = whole * quarter / QUARTERS;
        for to in ["go", "rust"] {
            let arguments = ["convert", "--to", to, "--data-dir", data_dir.to_str().unwrap()];
            interrupted
                .extend(kill_at(&arguments, &database.with_extension("unfinished"), bytes).then_some(to));
            assert_eq!(hash(&database), expected, "killed at {quarter} quarters");
            check_names(data_dir);
            finish(&arguments);
            assert_eq!(is_of_go_etcd(&database), to == "go");
        }

        let restored = lone.scratch.join(&format!("restored-{quarter}"));
        let member = restored.join("member/snap/db");
        let arguments = ["snapshot", "restore", &backup, "--data-dir", restored.to_str().unwrap()];
        interrupted.extend(
            kill_at(&arguments, &restored.join("member.unfinished/snap/db"), bytes).then_some("restore"),
        );
        if !member.exists() {
            finish(&arguments);
        }
        assert_eq!(hash(&member), expected, "killed at {quarter} quarters");
    }
    assert_eq!(
        interrupted,
        ["go", "restore", "rust"].into(),
        "these were killed while they wrote a database"
    );
    let _server = lone.start();
    assert_eq!(ctl.output(&["get", "k/7", "--print-value-only"], "").stdout.len(), 40_001);
}
