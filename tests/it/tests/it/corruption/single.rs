//! A single member has the only copy of its data. It changes no file, and names the ways out.

use std::path::Path;
use std::process::Command;

use etcd_it::{Ctl, Ended, Reply, Server, etcdutl, is_go_3_4, runtime};
use etcd_storage::Snapshot;
use etcd_testkit::Signal;
use tonic::Code;

use super::damage::{Damage, Earlier, Outcome};
use super::{files, layout, sample};
use crate::single_member::SingleMember;

/// Returns a stopped member with the sample, and an offset in its log before the sample.
fn with_the_sample() -> Option<(SingleMember, u64)> {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the test damages the database format of this server");
        return None;
    }
    let member = SingleMember::new();
    let server = member.start();
    let log_offset = layout::end_of_records(&layout::log_segments(&member.spec.data_dir)[0]);
    sample::write(&runtime(), &member.spec.client_url());
    server.signal(Signal::TERM);
    assert_eq!(server.wait().code, Some(0));
    Some((member, log_offset))
}

fn assert_gives_up(ended: &Ended) {
    assert!(
        ended.code == Some(1) && ended.human_lines().concat().contains("no other member has a copy"),
        "{ended:?}"
    );
    assert!(
        ended.stderr.contains("etcdutl snapshot restore") && ended.stderr.contains("etcdutl salvage"),
        "{ended:?}"
    );
}

fn utl(arguments: &[&str]) -> Reply {
    Command::new(etcdutl()).args(arguments).output().unwrap().into()
}

/// Returns the applied index of a database, and the hash of all its rows.
fn rows_of(data_dir: &Path) -> (u64, u32) {
    let database = Snapshot::open(&data_dir.join(layout::DATABASE)).unwrap();
    (database.consistent_index(), database.hash(|_, _| false).unwrap())
}

#[test]
fn a_start_with_damaged_files_changes_none() {
    let Some((member, log_offset)) = with_the_sample() else { return };
    let (data_dir, copy) = (&member.spec.data_dir, member.scratch.join("copy"));
    files::copy(data_dir, &copy);
    assert_eq!(utl(&["verify", data_dir.to_str().unwrap()]).code, Some(0));
    for (damage, flags) in [
        (Damage::FlippedValue, &[][..]),
        (Damage::FlippedInnerPage, &["--cluster-size=1"]),
        (Damage::TruncatedDatabase, &[]),
        (Damage::MissingDatabase, &[]),
        (Damage::MissingValueSegment, &[]),
        (Damage::FlippedLog, &[]),
        (Damage::ZeroedLogSector, &["--cluster-size=1"]),
        (Damage::CutLog, &[]),
        (Damage::MissingLog, &[]),
        (Damage::MissingLog, &["--cluster-size=1"]),
    ] {
        eprintln!("{damage:?} {flags:?}");
        files::copy(&copy, data_dir);
        damage.apply(data_dir, &Earlier { log_offset, copy: &copy });
        let mut before = files::contents(data_dir);
        assert_gives_up(&Server::start(&member.scratch, member.with(flags)).wait());
        assert_eq!(utl(&["verify", data_dir.to_str().unwrap()]).code, Some(1));
        let mut after = files::contents(data_dir);
        if damage.outcome() == Outcome::NewId {
            // A start opens the healthy database before it reads the log, and redb notes that in its file.
            assert_eq!(rows_of(data_dir), rows_of(&copy));
            for files in [&mut before, &mut after] {
                files.remove(&data_dir.join(layout::DATABASE));
            }
        }
        let changed: Vec<_> =
            before.keys().chain(after.keys()).filter(|path| before.get(*path) != after.get(*path)).collect();
        assert!(changed.is_empty(), "{changed:?}");
    }
}

#[test]
fn the_operator_saves_what_is_readable() {
    let Some((member, log_offset)) = with_the_sample() else { return };
    let (data_dir, url) = (&member.spec.data_dir, member.spec.client_url());
    let server = member.start();
    Damage::ZeroedLargeValue.apply(data_dir, &Earlier { log_offset, copy: data_dir });
    assert_eq!(runtime().block_on(sample::read(&url, true)).unwrap_err().code(), Code::Unavailable);
    assert_gives_up(&server.wait());

    let (backup, restored) = (member.scratch.text("salvaged.db"), member.scratch.text("restored"));
    let salvaged = utl(&["salvage", data_dir.to_str().unwrap(), "--output", &backup]);
    assert!(salvaged.code == Some(2) && salvaged.stdout.contains(sample::LARGE_KEY), "{salvaged:?}");
    assert_eq!(utl(&["snapshot", "restore", &backup, "--data-dir", &restored]).code, Some(0));
    let _server = member.start_with(&["--data-dir", &restored]);
    let keys = Ctl::ours(&[url]).ok(&["get", "--prefix", "--keys-only", sample::RANGE[0]]);
    assert!(!keys.contains(sample::LARGE_KEY) && keys.split_whitespace().count() == sample::count() - 1);
}
