//! Measures what a member keeps on the disk, and what it writes and reads. Needs no privileges.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use procfs::process::{ClearRefs, MMapPath, Process};
use rustix::fs::{Advice, fadvise};

/// The unit of `st_blocks`, in bytes.
const BLOCK: u64 = 512;

/// Returns the allocated bytes of all files in a data directory, except the WAL.
pub(super) fn database_bytes(data_dir: &Path) -> io::Result<u64> {
    let wal = data_dir.join("member/wal");
    let mut bytes = 0;
    for file in files(data_dir)?.iter().filter(|file| !file.starts_with(&wal)) {
        match fs::metadata(file) {
            Ok(metadata) => bytes += metadata.blocks() * BLOCK,
            // The member has removed it meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(bytes)
}

/// Removes the files of a directory from the page cache, except for pages that a process has mapped.
pub(super) fn evict(directory: &Path) -> io::Result<()> {
    for path in files(directory)? {
        let file = match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            opened => opened?,
        };
        // The kernel only drops clean pages.
        file.sync_data()?;
        fadvise(&file, 0, None, Advice::DontNeed)?;
    }
    Ok(())
}

/// Returns the bytes that a process has written to disks.
pub(super) fn written_bytes(pid: u32) -> anyhow::Result<u64> {
    Ok(Process::new(pid.cast_signed())?.io()?.write_bytes)
}

/// Counts the bytes that a running member reads if its files are not in the page cache.
///
/// Go's etcd maps its database, and mapped pages cannot be evicted. So this also counts the mapped pages that the member
/// touches.
pub(super) struct ReadMeter {
    process: Process,
    data_dir: PathBuf,
    before: u64,
}

impl ReadMeter {
    pub(super) fn begin(pid: u32, data_dir: &Path) -> anyhow::Result<Self> {
        let process = Process::new(pid.cast_signed())?;
        evict(data_dir)?;
        process.clear_refs(ClearRefs::PGReferencedAll)?;
        Ok(Self { before: process.io()?.read_bytes, data_dir: data_dir.canonicalize()?, process })
    }

    /// Returns the larger of both counts, because a mapped page that was read from the disk is in both.
    pub(super) fn end(self) -> anyhow::Result<u64> {
        let maps = self.process.smaps()?;
        let own = maps
            .iter()
            .filter(|map| matches!(&map.pathname, MMapPath::Path(path) if path.starts_with(&self.data_dir)));
        let touched: u64 = own.filter_map(|map| map.extension.map.get("Referenced")).sum();
        Ok(touched.max(self.process.io()?.read_bytes - self.before))
    }
}

pub(super) fn files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            found.extend(files(&entry.path())?);
        } else {
            found.push(entry.path());
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::Random;

    #[test]
    fn the_database_is_every_allocated_block_outside_of_the_wal() {
        let data_dir = tempfile::tempdir().unwrap();
        for name in ["member/wal/0.wal", "member/snap/db", "member/snap/values/1"] {
            let path = data_dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, Random::new(1).bytes(1 << 20)).unwrap();
            File::options().write(true).open(&path).unwrap().set_len(1 << 30).unwrap();
        }
        evict(data_dir.path()).unwrap();
        let bytes = database_bytes(data_dir.path()).unwrap();
        assert!((2 << 20..3 << 20).contains(&bytes), "{bytes}");
    }
}
