//! The file with the timeline of a database, and the origin of a restored one.
//!
//! The timeline is not a row. Members of Go's etcd would lack that row, so their hash would differ, and they would
//! copy an outdated one to restored clusters.

use std::io;
use std::path::Path;

use etcd_files::{At as _, FileError};
use etcd_membership::{OriginId, Timeline};
use etcd_storage::Bucket;

use crate::{CopyError, Rows};

/// The name of the file. It has a line with the text of a [`Timeline`], and one with its checksum, which older
/// releases have not written. With one wrong digit, all peers would refuse the member.
const FILE: &str = "timeline";

/// Reads the timeline of the database in `snap_dir`. Without a file, it is unknown.
///
/// # Errors
/// If the file cannot be read, or `InvalidData` if it is damaged.
pub fn read_timeline(snap_dir: &Path) -> Result<Timeline, FileError> {
    let path = snap_dir.join(FILE);
    let Some(text) = etcd_files::read_text(&path)? else { return Ok(Timeline::default()) };
    let timeline = text.lines().next().and_then(|line| line.parse().ok());
    let timeline = timeline.filter(|timeline| text == encode(*timeline) || text == format!("{timeline}\n"));
    timeline
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the file is corrupt"))
        .at("read", &path)
}

/// Replaces the timeline of the database in `snap_dir` atomically, and syncs it. An unknown one removes the file.
///
/// # Errors
/// If the file cannot be written.
pub fn write_timeline(snap_dir: &Path, timeline: Timeline) -> Result<(), FileError> {
    let path = snap_dir.join(FILE);
    if timeline == Timeline::default() {
        return etcd_files::remove_durably(&path);
    }
    etcd_files::replace(&path, encode(timeline).as_bytes())
}

fn encode(timeline: Timeline) -> String {
    format!("{timeline}\ncrc32c {:08x}\n", crc32c::crc32c(timeline.to_string().as_bytes()))
}

/// Returns the origin of a cluster that is restored from `backup`, with its revision increased by `bump`.
///
/// It depends on the newest change of a key, the ids of the leases, and the revision of users and roles. Other rows
/// can differ between members with the same data, for example during a compaction. Their backups must still fit
/// together. The result must never change: members may be restored with different releases.
///
/// # Errors
/// If the backup cannot be read.
pub fn restored_origin(backup: &dyn Rows, bump: u64) -> Result<OriginId, CopyError> {
    let mut fingerprint = Vec::new();
    backup.read(Bucket::KEY.name(), &mut |revision, change| {
        fingerprint.clear();
        fingerprint.extend_from_slice(revision);
        fingerprint.extend_from_slice(change);
        Ok(())
    })?;
    backup.read(Bucket::LEASE.name(), &mut |id, _| {
        fingerprint.extend_from_slice(id);
        Ok(())
    })?;
    // Go's etcd stores the first revision, 1, before there are users.
    let auth_revision = backup.get_number(Bucket::AUTH, b"authRevision")?.unwrap_or(1);
    fingerprint.extend(auth_revision.to_be_bytes());
    fingerprint.extend(bump.to_be_bytes());
    Ok(OriginId::derive(&fingerprint))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use etcd_storage::{Batch, Options, Storage};

    use super::*;

    type Row = (Bucket, &'static str, &'static str);

    fn origin(rows: &[Row], bump: u64) -> OriginId {
        let directory = tempfile::tempdir().unwrap();
        let storage = Storage::open(Options::new(directory.path().join("db"))).unwrap();
        let mut batch = Batch::new(1);
        for (bucket, key, value) in rows {
            batch.put(*bucket, *key, *value);
        }
        storage.write(batch).unwrap();
        restored_origin(&storage.snapshot().unwrap(), bump).unwrap()
    }

    #[test]
    fn backups_have_the_same_origin_if_they_have_the_same_data() {
        let rows = [(Bucket::KEY, "2", "new"), (Bucket::LEASE, "7", "ttl")];
        let expected = origin(&rows, 0);
        assert_eq!(expected, OriginId::derive(b"2new7\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0"));
        assert_ne!(origin(&rows, 1000), expected);
        for (row, is_same) in [
            ((Bucket::KEY, "1", "not compacted yet"), true),
            ((Bucket::LEASE, "7", "checkpoint"), true),
            ((Bucket::META, "term", "9"), true),
            ((Bucket::AUTH, "authRevision", "\0\0\0\0\0\0\0\x01"), true),
            ((Bucket::AUTH, "authRevision", "\0\0\0\0\0\0\0\x02"), false),
            ((Bucket::KEY, "2", "other"), false),
            ((Bucket::KEY, "3", "new"), false),
            ((Bucket::LEASE, "8", "ttl"), false),
        ] {
            assert_eq!(origin(&[rows[0], rows[1], row], 0) == expected, is_same, "{row:?}");
        }
    }

    #[test]
    fn the_file_is_replaced_and_removed() {
        let directory = tempfile::tempdir().unwrap();
        let snap_dir = directory.path();
        for text in ["/", "0/", "0/ab", "/"] {
            write_timeline(snap_dir, text.parse().unwrap()).unwrap();
            assert_eq!(read_timeline(snap_dir).unwrap().to_string(), text);
        }
        assert_eq!(fs::read_dir(snap_dir).unwrap().count(), 0);
        fs::write(snap_dir.join(FILE), "damaged").unwrap();
        assert_eq!(read_timeline(snap_dir).unwrap_err().kind(), io::ErrorKind::InvalidData);
    }

    #[test]
    fn a_changed_or_cut_file_never_gives_another_timeline() {
        let directory = tempfile::tempdir().unwrap();
        let read = |bytes: &[u8]| {
            fs::write(directory.path().join(FILE), bytes).unwrap();
            read_timeline(directory.path()).ok()
        };
        let timeline = "12/ab".parse().unwrap();
        assert_eq!(read(b"12/ab\n"), Some(timeline), "the file of an older release");
        let whole = encode(timeline).into_bytes();
        for bit in 0..whole.len() * 8 {
            let mut changed = whole.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(read(&changed), None, "{bit}");
            assert!(read(&whole[..bit / 8]).is_none_or(|found| found == timeline), "{bit}");
        }
    }
}
