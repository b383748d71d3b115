//! The database of a member: its files, and its state while the member runs.

use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use etcd_recovery::Damage;
use tempfile::TempDir;

use crate::history::History;
use crate::machine::{self, Machine};
use crate::setup::Databases;

/// The durable part of a database.
pub(crate) struct Database {
    /// The history of the last commit.
    pub(crate) history: History,
    pub(crate) has_file: bool,
    /// Stands for damage of files that are omitted.
    pub(crate) is_damaged: bool,
    files: Option<TempDir>,
}

/// An open database.
pub(crate) struct State {
    pub(crate) history: History,
    /// `None` if databases are omitted.
    pub(crate) machine: Option<Machine>,
}

/// A database on its way to another member, or a backup.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Transfer {
    pub(crate) history: History,
    /// `None` if databases are omitted.
    pub(crate) rows: Option<Bytes>,
}

impl Database {
    /// Returns the database before the first start.
    pub(crate) fn absent(databases: Databases) -> Self {
        let files = (databases == Databases::Real).then(directory);
        Self { history: History::empty(), has_file: false, is_damaged: false, files }
    }

    /// Returns a database with `history`. `write` creates its file, unless databases are omitted.
    pub(crate) fn written(databases: Databases, history: History, write: impl FnOnce(&Path)) -> Self {
        let database = Self { history, has_file: true, ..Self::absent(databases) };
        if let Some(path) = database.path() {
            write(&path);
        }
        database
    }

    pub(crate) fn received(databases: Databases, transfer: Transfer) -> Self {
        let rows = transfer.rows.unwrap_or_default();
        Self::written(databases, transfer.history, |path| machine::receive(path, &rows))
    }

    pub(crate) fn copy(&self) -> Self {
        let files = self.files.as_ref().map(|files| {
            let copy = directory();
            copy_files(files.path(), copy.path());
            copy
        });
        Self { history: self.history.clone(), files, ..*self }
    }

    /// Returns the path of the file, unless databases are omitted.
    pub(crate) fn path(&self) -> Option<PathBuf> {
        self.files.as_ref().map(|files| files.path().join("db"))
    }

    pub(crate) fn open(&mut self) -> Result<State, Damage> {
        self.check()?;
        let machine = self.path().map(|path| Machine::open(path, &self.history)).transpose()?;
        self.has_file = true;
        Ok(State { history: self.history.clone(), machine })
    }

    fn check(&self) -> Result<(), Damage> {
        if self.is_damaged { Err(Damage::database("it is marked as damaged")) } else { Ok(()) }
    }
}

impl State {
    pub(crate) fn commit(&self, database: &mut Database) -> Result<(), Damage> {
        self.machine.as_ref().map_or(Ok(()), Machine::commit)?;
        database.history = self.history.clone();
        Ok(())
    }

    /// Commits, and reads the whole database.
    pub(crate) fn transfer(&self, database: &mut Database) -> Result<Transfer, Damage> {
        database.check()?;
        self.commit(database)?;
        Ok(Transfer {
            history: self.history.clone(),
            rows: self.machine.as_ref().map(Machine::rows).transpose()?,
        })
    }

    pub(crate) fn install(&mut self, transfer: Transfer, database: &mut Database) -> Result<(), Damage> {
        if let Some((machine, rows)) = self.machine.as_mut().zip(transfer.rows) {
            machine.install(&rows, &transfer.history)?;
        }
        self.history = transfer.history;
        (database.history, database.has_file, database.is_damaged) = (self.history.clone(), true, false);
        Ok(())
    }

    pub(crate) fn scrub(&self, database: &Database) -> Result<(), Damage> {
        database.check()?;
        self.machine.as_ref().map_or(Ok(()), Machine::scrub)
    }
}

/// Creates a directory, in memory if the system has a place for that.
fn directory() -> TempDir {
    let mut builder = tempfile::Builder::new();
    builder.prefix("etcd-sim-");
    builder.tempdir_in("/dev/shm").or_else(|_| builder.tempdir()).expect("a temporary directory")
}

fn copy_files(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).expect("a readable directory").flatten() {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            fs::create_dir(&to).expect("a writable directory");
            copy_files(&from, &to);
        } else {
            fs::copy(from, to).expect("a writable directory");
        }
    }
}
