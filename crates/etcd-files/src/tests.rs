use std::os::unix::fs::PermissionsExt as _;

use super::*;

#[test]
fn a_replaced_file_is_private_and_leaves_nothing_behind() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("file");
    fs::write(path.with_extension("unfinished"), "the rest of an interrupted attempt").unwrap();
    assert_eq!(read_text(&path).unwrap(), None);
    for text in ["first", "2"] {
        replace(&path, text.as_bytes()).unwrap();
        assert_eq!(read_text(&path).unwrap().as_deref(), Some(text));
    }
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(list(directory.path(), &[""]).unwrap(), std::slice::from_ref(&path));
    for _ in 0..2 {
        remove_durably(&path).unwrap();
        assert!(!exists(&path).unwrap());
    }
}

#[test]
fn an_error_names_the_action_and_the_path() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("missing/file");
    let error = replace(&path, b"").unwrap_err();
    assert_eq!(error.to_string(), format!("cannot write {}", path.display()));
    assert_eq!(error.kind(), io::ErrorKind::NotFound);
}
