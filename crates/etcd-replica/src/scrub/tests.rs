use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::mpsc::Receiver;
use std::time::Instant;

use etcd_proto::raftpb::{Entry, HardState};
use etcd_recovery::Part;
use etcd_storage::{Batch, Bucket};
use etcd_wal::{FsDisk, Metadata, Wal};

use super::pace::{Pace, SLICE_BYTES};
use super::schedule::{FILE, Progress, Schedule};
use super::*;

const DEADLINE: Duration = Duration::from_secs(60);
const OFTEN: Duration = Duration::from_millis(20);
const DAY: Duration = hours(24);
const TEXT: &str = "a text that only this test writes";

const fn hours(count: u64) -> Duration {
    Duration::from_secs(count * 3600)
}

#[test]
fn a_scrub_is_due_once_in_each_interval() {
    let mut schedule = Schedule::first(hours(100), DAY, 0.25);
    assert_eq!([100, 105, 106, 200].map(|hour| schedule.wait(hours(hour), DAY)), [6, 1, 0, 0].map(hours));
    assert_eq!(schedule.deadline(DAY), hours(130));
    schedule.complete(hours(108), DAY);
    assert_eq!(schedule.wait(hours(108), DAY), hours(22));
    assert_eq!(schedule.wait(hours(108), hours(3)), hours(1), "with a shorter interval");

    // After a long stop, it keeps its hour of the day.
    schedule.complete(hours(106 + 240 + 5), DAY);
    assert_eq!(schedule.wait(hours(106 + 240 + 5), DAY), hours(19));

    // A clock that is set back delays it by one interval at most.
    assert_eq!([10, 34].map(|hour| schedule.wait(hours(hour), DAY)), [24, 0].map(hours));
}

#[test]
fn the_pace_is_low_unless_the_interval_is_short() {
    let millis = Duration::from_millis;
    for (total, interval, took, pause) in [
        (1 << 30, DAY, 1, 124),
        (1 << 30, DAY, 100, 300),
        (1 << 30, DAY, 60_000, 1000),
        (1 << 30, Duration::from_secs(1024), 0, 31),
        (1 << 30, millis(1), 2, 6),
    ] {
        let found = Pace::new(total, interval).pause(SLICE_BYTES, millis(took));
        assert_eq!(found.as_millis(), pause, "{interval:?}, {took} ms");
    }
}

/// A database and a log that both have [`TEXT`].
struct Member {
    directory: tempfile::TempDir,
    storage: Storage,
    wal: Wal,
}

/// A started scrubber.
struct Started {
    scrubber: Scrubber,
    registry: Registry,
    found: Receiver<Damage>,
}

impl Member {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let storage = Storage::open(etcd_storage::Options::new(directory.path().join("db"))).unwrap();
        let mut batch = Batch::new(1);
        batch.put(Bucket::LEASE, "key", TEXT);
        storage.write(batch).unwrap();
        storage.commit().unwrap();
        let options = etcd_wal::Options { segment_bytes: 1 << 16, ..etcd_wal::Options::default() };
        let path = directory.path().join("wal");
        let mut wal = Wal::create(Arc::new(FsDisk), &path, Metadata::default(), options).unwrap();
        let entry = Entry { term: 1, index: 1, data: TEXT.into(), ..Entry::default() };
        wal.append(&[entry], Some(&HardState { term: 1, vote: 1, commit: 1 }), true).unwrap();
        Self { directory, storage, wal }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn start(&self, interval: Duration) -> Started {
        let (storage, log) = (self.storage.clone(), self.wal.scrubber());
        let files = Files { storage, log, snap_dir: self.directory.path() };
        let (mut registry, (report, found)) = (Registry::default(), channel());
        let scrubber = Scrubber::new(interval, files, move |damage| _ = report.send(damage), &mut registry);
        scrubber.start();
        Started { scrubber, registry, found }
    }
}

impl Started {
    fn metric(&self, name: &str) -> f64 {
        let mut page = String::new();
        prometheus_client::encoding::text::encode(&mut page, &self.registry).unwrap();
        let value = page.lines().find_map(|line| line.strip_prefix(&format!("etcd_scrub_{name} ")));
        value.unwrap().parse().unwrap()
    }

    fn wait_for_scrubs(&self, count: f64) {
        let started = Instant::now();
        while self.metric("completed_total") < count {
            assert!(started.elapsed() < DEADLINE, "found {:?}", self.found.try_recv());
            thread::sleep(OFTEN); // between two looks
        }
    }
}

#[test]
fn corruption_is_reported_with_its_part() {
    let log = "wal/0000000000000000-0000000000000000.wal";
    for (file, part) in [("db", Part::Database), (log, Part::Log)] {
        let member = Member::new();
        let started = member.start(OFTEN);
        started.wait_for_scrubs(2.0);
        assert!(started.found.try_recv().is_err() && started.metric("read_bytes_total") > 0.0);

        let bytes = std::fs::read(member.path(file)).unwrap();
        let at = bytes.windows(TEXT.len()).position(|bytes| bytes == TEXT.as_bytes()).unwrap();
        let opened = std::fs::File::options().write(true).open(member.path(file)).unwrap();
        opened.write_all_at(b"A", at as u64).unwrap();
        let damage = started.found.recv_timeout(DEADLINE).unwrap();
        assert!(damage.part == part && damage.detail.contains(file), "{damage}");
    }
}

#[tokio::test]
async fn the_schedule_survives_a_restart() {
    let member = Member::new();
    let mut schedule = Schedule::first(schedule::now(), DAY, 1.0);
    schedule.progress = Some(Progress { took: hours(1), ..Progress::default() });
    schedule.write(&member.path(FILE)).unwrap();
    let first = member.start(DAY);
    first.wait_for_scrubs(1.0);
    first.scrubber.stop().await;
    assert!(first.metric("last_duration_seconds") >= 3600.0, "the begun scrub is continued");

    let (second, name) = (member.start(DAY), "last_completed_timestamp_seconds");
    assert!(second.metric(name) > 0.0 && second.metric(name) == first.metric(name));
    assert_eq!([second.metric("running"), second.metric("overdue_seconds")], [0.0; 2]);
    second.scrubber.stop().await;

    std::fs::write(member.path(FILE), "damaged").unwrap();
    member.start(OFTEN).wait_for_scrubs(1.0);
}

#[test]
fn an_interval_of_zero_starts_no_thread() {
    let started = Member::new().start(Duration::ZERO);
    assert!(started.scrubber.running.lock().is_none());
    assert_eq!(started.metric("overdue_seconds"), 0.0);
}
