//! Reads the timeline from the files of a stopped, possibly damaged member.

use std::path::Path;
use std::{fs, io};

use etcd_files::FileError;
use etcd_membership::{OriginId, Timeline};
use etcd_recovery::floors::Record;
use etcd_snapshot::read_timeline;
use etcd_storage::Snapshot;

use crate::Location;

/// Returns the floors in `snap_dir`, or `None` if their file is missing, damaged or unreadable.
pub fn stored_floors(snap_dir: &Path) -> Option<Record> {
    Record::decode(&fs::read(snap_dir.join(Record::FILE)).ok()?)
}

/// Returns the timeline of the database in `snap_dir`. If its file is missing or damaged, the floors have a copy. Without
/// both, it is unknown.
///
/// # Errors
/// If the file cannot be read for another reason, and there are no floors.
pub fn known_timeline(snap_dir: &Path) -> Result<Timeline, FileError> {
    let stored = match read_timeline(snap_dir) {
        Ok(timeline) if timeline != Timeline::default() => return Ok(timeline),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => Ok(Timeline::default()),
        other => other,
    };
    stored_floors(snap_dir).map_or(stored, |record| Ok(record.timeline))
}

/// Returns whether the member is known to have applied no request, and to have no restored data. It may read the whole
/// database. A file that cannot be read proves nothing.
pub fn is_blank(location: &Location) -> bool {
    match known_timeline(&location.snap) {
        // A founder stores its id with the first request.
        Ok(Timeline { origin: Some(origin), id: None }) => origin == OriginId::EMPTY,
        Ok(Timeline { origin: None, id: None }) => {
            Snapshot::open(&location.database).is_ok_and(|database| database.consistent_index() == 0)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use etcd_membership::{Cluster, ClusterId, MemberId};
    use etcd_recovery::floors::{Floor, Floors};
    use etcd_snapshot::write_timeline;
    use etcd_storage::{Batch, Bucket, Options, Storage};

    use super::*;

    #[test]
    fn the_floors_stand_in_for_a_missing_or_damaged_timeline() {
        let directory = tempfile::tempdir().unwrap();
        let snap_dir = directory.path();
        let known = || known_timeline(snap_dir).unwrap().to_string();
        fs::write(snap_dir.join("timeline"), "damaged").unwrap();
        assert_eq!(known(), "/");
        let cluster = Cluster::new(ClusterId::new(7), []);
        let floors = Floors::new(&cluster, MemberId::new(1), "0/a".parse().unwrap(), Floor::default(), None);
        fs::write(snap_dir.join(Record::FILE), floors.record().encode()).unwrap();
        assert_eq!(known(), "0/a");
        for (stored, expected) in [("/", "0/a"), ("0/b", "0/b")] {
            write_timeline(snap_dir, stored.parse().unwrap()).unwrap();
            assert_eq!(known(), expected);
        }
    }

    #[test]
    fn only_a_member_without_requests_and_restored_data_is_blank() {
        let directory = tempfile::tempdir().unwrap();
        let location = Location::new(directory.path(), None);
        fs::create_dir_all(&location.snap).unwrap();
        assert!(!is_blank(&location), "the database is lost");
        let open = || Storage::open(Options::new(&location.database)).unwrap();
        open().close().unwrap();
        assert!(is_blank(&location));
        let (storage, mut batch) = (open(), Batch::new(3));
        batch.put(Bucket::META, "key", "value");
        storage.write(batch).unwrap();
        storage.close().unwrap();
        for (timeline, expected) in [("/", false), ("0/", true), ("b/", false), ("0/a", false)] {
            write_timeline(&location.snap, timeline.parse().unwrap()).unwrap();
            assert_eq!(is_blank(&location), expected, "{timeline}");
        }
    }
}
