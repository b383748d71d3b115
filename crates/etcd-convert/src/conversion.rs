//! The checks and the steps of a conversion.

use std::any::Any;
use std::fs;
use std::path::{Path, PathBuf};

use etcd_apply::records::{self, CLUSTER_VERSION_KEY, Record};
use etcd_files::{At as _, sync_directory};
use etcd_membership::{ClusterVersion, Timeline};
use etcd_snapshot::{Content, Rows as _};
use etcd_storage::{Bucket, Compression};

use crate::kept::Kept;
use crate::state::{Log, State};
use crate::{
    ConvertError, Database, DirectoryLock, FIRST, Kind, LAST, Location, LockTimeout, Owner, Reporter, for_go,
    lock, space, v2_keys,
};

/// A member, and the server that it is converted for.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Conversion {
    /// The member.
    pub location: Location,
    /// The new type of its database.
    pub to: Kind,
    /// A lower cluster version to write, so that an older Go etcd can start.
    pub version: Option<ClusterVersion>,
    /// Whether to convert a member with v2 keys, which are lost, or of etcd 3.4. Otherwise both are refused.
    pub force: bool,
    /// Whether large values are compressed, if the new database is one of this server.
    pub compression: Compression,
    /// The time to wait for a server that is stopping.
    pub lock_timeout: LockTimeout,
    /// Gets the progress.
    pub reporter: Option<Reporter>,
}

/// The facts about a member that can be converted.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Findings {
    /// The index of the last applied entry.
    pub index: u64,
    /// The cluster version, or a higher one from the rest of the log. Go's etcd needs this version or a later one.
    pub version: Option<ClusterVersion>,
    /// Whether there are keys of the v2 API. Only with [`Conversion::force`].
    pub loses_v2_keys: bool,
    /// Whether the data is that of etcd 3.4 or older. Only with [`Conversion::force`].
    pub is_too_old: bool,
    /// An estimate of the disk space for the conversion, in bytes.
    pub space: u64,
}

/// A member that is locked and checked, but not changed yet.
pub struct Prepared {
    location: Location,
    from: Kind,
    to: Kind,
    compression: Compression,
    findings: Findings,
    state: State,
    /// The new rows, until they are written.
    content: Option<Content>,
    _locks: Vec<Box<dyn Any>>,
}

/// A step of [`Prepared::run`] after which the old server can still start.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Step {
    KeepOriginal,
    WriteDatabase,
    MarkLog,
    WriteSnap,
}

pub(crate) const STEPS: [Step; 4] = [Step::KeepOriginal, Step::WriteDatabase, Step::MarkLog, Step::WriteSnap];

impl Conversion {
    /// Returns a conversion that keeps the cluster version, loses no data, and does not wait for locks.
    pub fn new(location: Location, to: Kind) -> Self {
        let (compression, lock_timeout) = (Compression::default(), LockTimeout::AT_ONCE);
        Self { location, to, version: None, force: false, compression, lock_timeout, reporter: None }
    }

    /// Locks and checks the member. Returns `None` if there is nothing to convert: the member has the new type, or
    /// there is no database.
    ///
    /// The member is not changed. The files of an interrupted conversion are removed, or get their final name.
    ///
    /// # Errors
    /// If the member is in use, cannot be read, or cannot be converted.
    pub fn prepare(&self) -> Result<Option<Prepared>, ConvertError> {
        let location = &self.location;
        let kept = [Kind::Go, Kind::Rust].map(|kind| Kept { location, kind });
        let is_interrupted = kept[0].exists()? || kept[1].exists()?;
        if location.kind()?.is_none_or(|kind| kind == self.to) && !is_interrupted {
            return self.check_unconverted().map(|()| None);
        }
        let directory = DirectoryLock::take(&location.root)?;
        // Another program may have converted the member before the lock.
        let Some(from) = location.kind()? else { return Ok(None) };
        for kept in kept {
            match kept.exists()? {
                true if kept.kind == from => kept.discard()?,
                true => _ = kept.finish()?,
                false => {}
            }
        }
        if from == self.to {
            return self.check_unconverted().map(|()| None);
        }

        let mut locks: Vec<Box<dyn Any>> = Vec::new();
        let (database, state, findings) = self.examine(|path| {
            let database = Database::open(path, self.lock_timeout)?;
            locks.push(database.lock().at("lock", path)?);
            if lock::is_log_of_running_go(location)? {
                return Err(ConvertError::Locked { path: location.wal.clone() });
            }
            Ok(database.reporting(self.reporter))
        })?;
        locks.push(Box::new(directory));
        let content = Some(self.content(database, &state));
        let (location, to, compression) = (location.clone(), self.to, self.compression);
        Ok(Some(Prepared { location, from, to, compression, findings, state, content, _locks: locks }))
    }

    /// Makes the checks of [`Conversion::prepare`] for a member of Go's etcd, without locks and without any change.
    ///
    /// # Errors
    /// If the member cannot be converted. If it is running, reading it can also fail by chance.
    pub fn preview(&self) -> Result<Findings, ConvertError> {
        self.examine(Database::open_unlocked).map(|(_, _, findings)| findings)
    }

    /// Returns whether Go's etcd is running with this member.
    ///
    /// # Errors
    /// If its log cannot be read.
    pub fn is_running(&self) -> Result<bool, ConvertError> {
        Ok(lock::is_log_of_running_go(&self.location)?)
    }

    /// Checks that a member which needs no conversion has the requested version.
    fn check_unconverted(&self) -> Result<(), ConvertError> {
        let Some(target) = self.version else { return Ok(()) };
        if self.location.kind()?.is_none() {
            return Ok(());
        }
        let database = Database::open(&self.location.database, self.lock_timeout)?;
        match etcd_snapshot::cluster(&database)?.version() {
            Some(current) if current > target => Err(ConvertError::TargetWithoutConversion(current)),
            _ => Ok(()),
        }
    }

    /// Reads the member, and makes all checks. Returns the database that its server would use at the next start.
    fn examine(
        &self,
        mut open: impl FnMut(&Path) -> Result<Database, ConvertError>,
    ) -> Result<(Database, State, Findings), ConvertError> {
        let location = &self.location;
        let mut database = open(&location.database)?;
        let applied = database.applied()?;
        let log = match Log::read(location)? {
            Some(log) => log,
            // A first start that has failed leaves a database without entries.
            None if applied == 0 => Log::default(),
            None => return Err(ConvertError::NoLog { path: location.wal.clone() }),
        };
        if applied < log.mark.index {
            // Go's etcd stopped while it was installing a snapshot.
            let received = location.snap.join(format!("{:016x}.snap.db", log.mark.index));
            if database.kind() != Kind::Go || !etcd_files::exists(&received)? {
                return Err(ConvertError::Gap { applied });
            }
            database = open(&received)?;
        }
        let mut state = State::read(&database, log)?;
        let (loses_v2_keys, is_too_old) = self.check_content(&database, &state)?;
        let pending = state.pending_version();
        if let Some(target) = self.version {
            check_target(target, state.cluster.version(), pending)?;
            state.cluster.set_version(target);
        }
        let version = state.cluster.version().max(pending.map(|(version, _)| version));
        if let Some(version) = version.filter(|version| *version > LAST) {
            return Err(ConvertError::TooNew(version));
        }
        let space = space::check(location, &database)?;
        let findings = Findings { index: state.mark.index, version, loses_v2_keys, is_too_old, space };
        Ok((database, state, findings))
    }

    /// Returns whether the member has v2 keys, and whether it is too old.
    fn check_content(&self, database: &Database, state: &State) -> Result<(bool, bool), ConvertError> {
        let is_go = database.kind() == Kind::Go;
        let is_too_old = is_go && state.is_too_old();
        if is_too_old && !self.force {
            return Err(ConvertError::TooOld);
        }
        let v2_key = if is_go {
            state.check_members()?;
            v2_keys::find(&self.location, state)?
        } else {
            let is_stored = database.buckets()?.iter().any(|bucket| bucket == Bucket::V2.name());
            is_stored.then(|| "/".to_owned()).or_else(|| v2_keys::unapplied(state))
        };
        match v2_key {
            Some(key) if !self.force => Err(ConvertError::V2Keys { key }),
            key => Ok((key.is_some(), is_too_old)),
        }
    }

    fn content(&self, database: Database, state: &State) -> Content {
        let mark = &state.mark;
        let mut content = match self.to {
            Kind::Go => etcd_snapshot::for_go(database, mark.index),
            Kind::Rust => etcd_snapshot::from_go(database),
        };
        // Without applied entries, a server takes both from the log.
        if mark.index > 0 {
            content.put(records::term(mark.term));
            content.put(records::conf_state(&etcd_snapshot::conf_state(&state.cluster)));
        }
        if let Some(version) = self.version {
            let key = CLUSTER_VERSION_KEY.into();
            content.put(Record { bucket: Bucket::CLUSTER, key, value: version.to_string().into() });
        } else if state.has_version_of_old_backup() {
            content.delete(Bucket::CLUSTER, CLUSTER_VERSION_KEY);
        }
        content
    }
}

impl Prepared {
    /// Returns what the checks have found.
    pub fn findings(&self) -> &Findings {
        &self.findings
    }

    /// Converts the member. Returns the directory of the original.
    ///
    /// # Errors
    /// If a file cannot be written. One of the two servers can start afterwards.
    pub fn run(mut self) -> Result<PathBuf, ConvertError> {
        if let Err(error) = STEPS.into_iter().try_for_each(|step| self.take(step)) {
            // The disk may be full. If this fails too, the next conversion repeats it.
            let _removed = self.kept().discard();
            return Err(error);
        }
        self.replace_database()?;
        let kept = self.kept().finish()?;
        if self.to == Kind::Rust {
            self.remove_snapshots()?;
        }
        Ok(kept)
    }

    fn kept(&self) -> Kept<'_> {
        Kept { location: &self.location, kind: self.from }
    }

    pub(crate) fn take(&mut self, step: Step) -> Result<(), ConvertError> {
        let (location, state) = (&self.location, &self.state);
        match step {
            Step::KeepOriginal => self.kept().create()?,
            Step::WriteDatabase => {
                let content = self.content.take().expect("the database is written once");
                let path = location.new_database();
                self.to.write(content, state.mark.index, self.compression, &path)?;
                Owner::of(&location.database)?.apply_to_database(&path)?;
            }
            Step::MarkLog | Step::WriteSnap if self.to == Kind::Rust || state.mark.index == 0 => {}
            Step::MarkLog => for_go::mark_log(location, state)?,
            Step::WriteSnap => {
                self.remove_snapshots()?;
                for_go::write_snap(location, state)?;
            }
        }
        Ok(())
    }

    pub(crate) fn replace_database(&self) -> Result<(), ConvertError> {
        let location = &self.location;
        // Go's etcd can begin another history without updating the timeline and the floors.
        etcd_files::remove_durably(&location.snap.join(etcd_recovery::floors::Record::FILE))?;
        etcd_snapshot::write_timeline(&location.snap, Timeline::default())?;
        fs::rename(location.new_database(), &location.database).at("replace", &location.database)?;
        Ok(sync_directory(&location.snap)?)
    }

    /// Removes files that this server does not need, and that would be outdated for Go's etcd.
    fn remove_snapshots(&self) -> Result<(), ConvertError> {
        Ok(self.location.snapshots()?.iter().try_for_each(|path| etcd_files::remove(path))?)
    }
}

/// Checks a cluster version that the user has requested. Only the members of a running cluster can raise it, because
/// all of them must support the new version.
///
/// `pending` is the highest version that a later log entry sets, and the index of this entry. The entry cannot be
/// changed, because the other members may have it, too.
fn check_target(
    target: ClusterVersion,
    current: Option<ClusterVersion>,
    pending: Option<(ClusterVersion, u64)>,
) -> Result<(), ConvertError> {
    if !(FIRST..=LAST).contains(&target) {
        return Err(ConvertError::UnknownTarget(target));
    }
    match (pending, current) {
        (Some((version, index)), _) if version > target => {
            Err(ConvertError::PendingVersion { index, version })
        }
        (_, Some(current)) if target > current => Err(ConvertError::HigherTarget(current)),
        _ => Ok(()),
    }
}
