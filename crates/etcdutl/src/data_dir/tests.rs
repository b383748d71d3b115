use std::os::unix::fs::MetadataExt as _;

use super::*;

/// Creates a member with a file that contains `text`.
fn staged(data_dir: &DataDir, wal_dir: Option<&Path>, text: &str) -> Staged {
    let staged = data_dir.stage(wal_dir).unwrap();
    fs::write(&staged.paths.database, text).unwrap();
    create(&staged.paths.wal).unwrap();
    fs::write(staged.paths.wal.join("log"), text).unwrap();
    staged
}

fn names(path: &Path) -> Vec<String> {
    let entries = fs::read_dir(path).unwrap();
    let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort_unstable();
    names
}

#[test]
fn a_member_is_complete_or_does_not_exist() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("data");
    let data_dir = DataDir::lock_empty(&path).unwrap();
    let first = staged(&data_dir, None, "interrupted");
    assert_eq!(names(&path), ["member.unfinished"]);
    drop((first, data_dir));

    // The files of an interrupted restore are removed.
    let data_dir = DataDir::lock_empty(&path).unwrap();
    staged(&data_dir, None, "new").install().unwrap();
    assert_eq!(names(&path), ["member"]);
    assert_eq!(fs::read(path.join("member/wal/log")).unwrap(), b"new");
    drop(data_dir);
    let error = DataDir::lock_empty(&path).err().unwrap().to_string();
    assert!(error.ends_with("not empty or could not be read"), "{error}");
}

#[test]
fn a_data_directory_can_be_locked_only_once() {
    let root = tempfile::tempdir().unwrap();
    let _first = DataDir::lock_empty(root.path()).unwrap();
    let error = DataDir::lock_empty(root.path()).err().unwrap().to_string();
    assert!(error.ends_with("is in use by another program; stop it first"), "{error}");
}

#[test]
fn new_files_of_root_get_the_owner_of_the_data_directory() {
    const SERVICE: u32 = 65534;
    if !rustix::process::geteuid().is_root() {
        eprintln!("NOT TESTED: only root can change the owner of files");
        return;
    }
    let root = tempfile::tempdir().unwrap();
    let (path, wal) = (root.path().join("data"), root.path().join("log"));
    let data_dir = DataDir::lock_empty(&path).unwrap();
    std::os::unix::fs::chown(&path, Some(SERVICE), Some(SERVICE)).unwrap();
    staged(&data_dir, Some(&wal), "old").install().unwrap();
    let member = path.join("member");
    let service = Owner::of(&member).unwrap();
    let database = member.join("snap/db");
    for path in [&member, &member.join("snap"), &database, &wal, &wal.join("log")] {
        let found = path.metadata().unwrap();
        assert_eq!((found.uid(), found.gid()), (SERVICE, SERVICE), "{}", path.display());
    }

    // A link of the service user does not give it files of root.
    let (secret, link) = (root.path().join("secret"), root.path().join("link"));
    create(&secret).unwrap();
    std::os::unix::fs::symlink(&secret, &link).unwrap();
    assert!(service.apply_to_directory(&link).is_err());
    service.apply_to_file(&link).unwrap();
    assert_eq!(secret.metadata().unwrap().uid(), 0);
}
