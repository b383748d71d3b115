//! Replaces a file atomically, and reads it.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let directory = tempfile::tempdir()?;
    let path = directory.path().join("size");
    etcd_files::replace(&path, b"3\n")?;
    assert_eq!(etcd_files::read_text(&path)?.as_deref(), Some("3\n"));
    Ok(())
}
