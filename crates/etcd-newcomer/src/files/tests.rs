use std::os::unix::fs::PermissionsExt as _;

use etcd_membership::Timeline;

use super::*;

const TIMELINE: TimelineId = TimelineId::new(7);

/// Creates a member with a separate log. Its database and its log contain `text`.
fn fill(files: &Files, text: &str) {
    for (directory, file) in [(&files.0.snap, "db"), (&files.0.wal, "0.wal")] {
        fs::create_dir_all(directory).unwrap();
        fs::write(directory.join(file), text).unwrap();
    }
    set_timeline(files, TIMELINE);
}

fn set_timeline(files: &Files, id: TimelineId) {
    etcd_snapshot::write_timeline(&files.0.snap, Timeline { origin: None, id: Some(id) }).unwrap();
}

#[test]
fn an_id_stays_until_it_is_used_up() {
    let root = tempfile::tempdir().unwrap();
    let files = Files(Location::new(root.path(), None));
    assert_eq!(files.stored_id().unwrap(), None);
    let id = files.store_new_id().unwrap();
    assert_eq!(files.stored_id().unwrap(), Some(id));
    assert_eq!(files.id_path().metadata().unwrap().permissions().mode() & 0o777, 0o600);
    for _ in 0..2 {
        files.use_up_id().unwrap();
        assert_eq!(files.stored_id().unwrap(), None);
    }
    assert_ne!(files.store_new_id().unwrap(), id);
}

#[test]
fn the_first_files_stay_until_a_successor_votes_on_their_timeline() {
    let root = tempfile::tempdir().unwrap();
    let files = Files(Location::new(root.path(), Some(&root.path().join("log/"))));
    let read = |path: &str| fs::read_to_string(root.path().join(path)).unwrap();
    for text in ["voter", "learner", "next learner"] {
        fill(&files, text);
        let path = files.set_aside().unwrap();
        assert!(Files::is_former(path.file_name().unwrap().to_str().unwrap()), "{path:?}");
        assert!(!files.has_data().unwrap());
    }
    assert!(!files.delete_former().unwrap(), "the successor has no timeline yet");
    files.store_new_id().unwrap();
    set_timeline(&files, TimelineId::new(8));
    assert!(files.delete_former().unwrap());
    assert_eq!([read("member.removed/snap/db"), read("log.removed/0.wal")], ["voter"; 2]);
    assert_eq!([read("member.removed-again/snap/db"), read("log.removed-again/0.wal")], ["next learner"; 2]);

    assert!(files.has_former().unwrap());
    set_timeline(&files, TIMELINE);
    assert!(files.delete_former().unwrap());
    let left: Vec<_> = fs::read_dir(root.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left, ["member"]);
}

#[test]
fn an_interrupted_move_is_completed() {
    let root = tempfile::tempdir().unwrap();
    let files = Files(Location::new(root.path(), Some(&root.path().join("log"))));
    fill(&files, "voter");
    fs::rename(&files.0.wal, root.path().join("log.removed")).unwrap();
    files.set_aside().unwrap();
    for path in ["member.removed/snap/db", "log.removed/0.wal"] {
        assert_eq!(fs::read_to_string(root.path().join(path)).unwrap(), "voter");
    }
}
