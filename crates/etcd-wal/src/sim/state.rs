//! The operations of the simulated disk.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use super::node::{Change, Dir, File, Node, Rng, SECTOR, resize};
use super::parts;

const ROOT: u64 = 0;

/// The way an operation fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// The disk is full, for one operation.
    NoSpace,
    /// An I/O error, for one operation. If a sync fails, its data is lost: later syncs do not write it.
    Io,
    /// About half of a write reaches the disk, in whole sectors, then an I/O error; a sync fails as with
    /// [`Fault::Io`].
    Short,
    /// Power is lost: a write may reach the disk in part, and nothing works until
    /// [`SimDisk::crash`](super::SimDisk::crash).
    PowerLoss,
}

/// An open file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Access {
    inode: u64,
    /// Distinguishes open files, for locks.
    handle: u64,
    /// The value of `State::restarts` when the file was opened. Later restarts invalidate the file.
    restarts: u64,
}

/// A byte of a file that cannot be read.
#[derive(Clone, Copy, Debug)]
struct BadByte {
    inode: u64,
    offset: u64,
    errno: i32,
}

#[derive(Debug)]
pub(super) struct State {
    nodes: BTreeMap<u64, Node>,
    next: u64,
    restarts: u64,
    operations: u64,
    syncs: u64,
    pub(super) written_bytes: u64,
    pub(super) read_bytes: u64,
    fault: Option<(u64, Fault)>,
    bad_byte: Option<BadByte>,
    powerless: bool,
}

impl Default for State {
    fn default() -> Self {
        let nodes = BTreeMap::from([(ROOT, Node::Dir(Dir::default()))]);
        Self {
            nodes,
            next: 1,
            restarts: 0,
            operations: 0,
            syncs: 0,
            written_bytes: 0,
            read_bytes: 0,
            fault: None,
            bad_byte: None,
            powerless: false,
        }
    }
}

impl State {
    pub(super) fn crash(&mut self, seed: u64) {
        let mut rng = Rng(seed);
        for node in self.nodes.values_mut() {
            match node {
                Node::File(file) => file.crash(&mut rng),
                Node::Dir(dir) => dir.crash(&mut rng),
            }
        }
        self.kill();
        self.heal();
        self.remove_unreachable();
    }

    pub(super) fn kill(&mut self) {
        self.restarts += 1;
        for node in self.nodes.values_mut() {
            if let Node::File(file) = node {
                file.lock = None;
            }
        }
    }

    pub(super) fn fail_at(&mut self, n: u64, fault: Fault) {
        self.fault = Some((self.operations + n, fault));
    }

    pub(super) fn fail_reads(&mut self, path: &Path, offset: u64, errno: i32) -> io::Result<()> {
        self.bad_byte = Some(BadByte { inode: self.find(path)?, offset, errno });
        Ok(())
    }

    pub(super) fn heal(&mut self) {
        self.fault = None;
        self.powerless = false;
    }

    pub(super) fn operations(&self) -> u64 {
        self.operations
    }

    pub(super) fn syncs(&self) -> u64 {
        self.syncs
    }

    pub(super) fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        match self.nodes.get(&self.find(path)?) {
            Some(Node::File(file)) => Ok(file.current.clone()),
            _ => Err(io::ErrorKind::IsADirectory.into()),
        }
    }

    pub(super) fn put(&mut self, path: &Path, content: &[u8]) -> io::Result<()> {
        if let Some(dir) = path.parent() {
            self.create_dir(dir)?;
        }
        let access = self.create(path)?;
        if let Some(Node::File(file)) = self.nodes.get_mut(&access.inode) {
            *file = File { current: content.to_vec(), durable: content.to_vec(), ..File::default() };
        }
        for node in self.nodes.values_mut() {
            if let Node::Dir(dir) = node {
                dir.sync();
            }
        }
        Ok(())
    }

    pub(super) fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        match self.nodes.get(&self.find(path)?) {
            Some(Node::Dir(dir)) => Ok(dir.current.keys().cloned().collect()),
            _ => Err(io::ErrorKind::NotADirectory.into()),
        }
    }

    pub(super) fn create_dir(&mut self, path: &Path) -> io::Result<()> {
        let mut at = ROOT;
        for name in parts(path) {
            at = match self.dir(at)?.current.get(&name).copied() {
                Some(inode) => inode,
                None => {
                    let inode = self.insert(Node::Dir(Dir::default()));
                    self.dir(at)?.change(Change::Set(name, inode));
                    inode
                }
            };
        }
        self.dir(at).map(|_| ())
    }

    pub(super) fn create(&mut self, path: &Path) -> io::Result<Access> {
        let (parent, name) = self.parent(path)?;
        match self.dir(parent)?.current.get(&name).copied() {
            Some(inode) => {
                let access = self.access(inode);
                self.set_len(access, 0)?;
                Ok(access)
            }
            None => {
                let inode = self.insert(Node::File(File::default()));
                self.dir(parent)?.change(Change::Set(name, inode));
                Ok(self.access(inode))
            }
        }
    }

    pub(super) fn open(&mut self, path: &Path) -> io::Result<Access> {
        let inode = self.find(path)?;
        match self.nodes.get(&inode) {
            Some(Node::File(_)) => Ok(self.access(inode)),
            _ => Err(io::ErrorKind::IsADirectory.into()),
        }
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        self.check_power()?;
        let (parent, old) = self.parent(from)?;
        let (other, new) = self.parent(to)?;
        if parent != other {
            return Err(io::ErrorKind::CrossesDevices.into());
        }
        let full = match self.dir(parent)?.current.get(&new).copied().and_then(|inode| self.nodes.get(&inode))
        {
            Some(Node::Dir(dir)) => !dir.current.is_empty(),
            _ => false,
        };
        if full {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        let dir = self.dir(parent)?;
        if !dir.current.contains_key(&old) {
            return Err(io::ErrorKind::NotFound.into());
        }
        dir.change(Change::Rename(old, new));
        Ok(())
    }

    pub(super) fn remove_file(&mut self, path: &Path) -> io::Result<()> {
        self.check_power()?;
        let (parent, name) = self.parent(path)?;
        let dir = self.dir(parent)?;
        if !dir.current.contains_key(&name) {
            return Err(io::ErrorKind::NotFound.into());
        }
        dir.change(Change::Remove(name));
        self.remove_unreachable();
        Ok(())
    }

    pub(super) fn remove_dir(&mut self, path: &Path) -> io::Result<()> {
        self.find(path)?;
        self.remove_file(path)
    }

    pub(super) fn sync_dir(&mut self, path: &Path) -> io::Result<()> {
        self.count_operation()?.map_or(Ok(()), |fault| Err(fault.error()))?;
        let inode = self.find(path)?;
        self.dir(inode)?.sync();
        self.remove_unreachable();
        Ok(())
    }

    pub(super) fn len(&mut self, access: Access) -> io::Result<u64> {
        Ok(self.file(access)?.current.len() as u64)
    }

    pub(super) fn read_at(&mut self, access: Access, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let wanted = offset..offset.saturating_add(buffer.len() as u64);
        if let Some(bad) =
            self.bad_byte.filter(|bad| bad.inode == access.inode && wanted.contains(&bad.offset))
        {
            return Err(io::Error::from_raw_os_error(bad.errno));
        }
        let file = self.file(access)?;
        let rest =
            usize::try_from(offset).ok().and_then(|offset| file.current.get(offset..)).unwrap_or_default();
        let bytes = rest.get(..buffer.len()).ok_or(io::ErrorKind::UnexpectedEof)?;
        buffer.copy_from_slice(bytes);
        self.read_bytes += buffer.len() as u64;
        Ok(())
    }

    pub(super) fn write_at(&mut self, access: Access, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file(access)?;
        let fault = self.count_operation()?;
        let written = match fault {
            None => bytes,
            Some(Fault::NoSpace | Fault::Io) => &[],
            Some(Fault::Short | Fault::PowerLoss) => {
                // A disk writes whole sectors.
                let end = (offset as usize + bytes.len() / 2) / SECTOR * SECTOR;
                &bytes[..end.saturating_sub(offset as usize)]
            }
        };
        if let Some(Node::File(file)) = self.nodes.get_mut(&access.inode) {
            file.write(written, offset as usize);
        }
        self.written_bytes += written.len() as u64;
        fault.map_or(Ok(()), |fault| Err(fault.error()))
    }

    pub(super) fn set_len(&mut self, access: Access, length: u64) -> io::Result<()> {
        let file = self.file(access)?;
        let (old, new) = (file.current.len(), length as usize);
        resize(&mut file.current, new);
        file.touch(old.min(new) / SECTOR..old.max(new).div_ceil(SECTOR));
        Ok(())
    }

    pub(super) fn allocate(&mut self, access: Access, length: u64) -> io::Result<()> {
        if self.len(access)? >= length {
            return Ok(());
        }
        self.count_operation()?.map_or(Ok(()), |fault| Err(fault.error()))?;
        self.set_len(access, length)
    }

    pub(super) fn sync_data(&mut self, access: Access) -> io::Result<()> {
        self.file(access)?;
        let fault = self.count_operation()?;
        self.syncs += 1;
        let file = self.file(access);
        match (fault, file) {
            (None, file) => file?.sync(),
            (Some(fault), file) => {
                // Real disks do the same: after a failed sync the pages count as clean, and are never
                // written.
                if let (Fault::Io | Fault::Short | Fault::NoSpace, Ok(file)) = (fault, file) {
                    file.dirty.clear();
                }
                return Err(fault.error());
            }
        }
        Ok(())
    }

    pub(super) fn try_lock(&mut self, access: Access) -> io::Result<bool> {
        let lock = &mut self.file(access)?.lock;
        let free = lock.is_none_or(|holder| holder == access.handle);
        if free {
            *lock = Some(access.handle);
        }
        Ok(free)
    }

    pub(super) fn unlock(&mut self, access: Access) {
        if let Some(Node::File(file)) = self.nodes.get_mut(&access.inode)
            && file.lock == Some(access.handle)
        {
            file.lock = None;
        }
    }

    /// Counts a write or sync, and returns the fault it must fail with. Fails if there is no power.
    fn count_operation(&mut self) -> io::Result<Option<Fault>> {
        self.check_power()?;
        let now = self.operations;
        self.operations += 1;
        let fault = self.fault.take_if(|(at, _)| *at == now).map(|(_, fault)| fault);
        self.powerless = fault == Some(Fault::PowerLoss);
        Ok(fault)
    }

    fn check_power(&self) -> io::Result<()> {
        if self.powerless { Err(Fault::PowerLoss.error()) } else { Ok(()) }
    }

    fn file(&mut self, access: Access) -> io::Result<&mut File> {
        self.check_power()?;
        match self.nodes.get_mut(&access.inode) {
            Some(Node::File(file)) if access.restarts == self.restarts => Ok(file),
            _ => Err(io::Error::other("the file was open before a crash")),
        }
    }

    fn dir(&mut self, inode: u64) -> io::Result<&mut Dir> {
        match self.nodes.get_mut(&inode) {
            Some(Node::Dir(dir)) => Ok(dir),
            _ => Err(io::ErrorKind::NotADirectory.into()),
        }
    }

    fn find(&self, path: &Path) -> io::Result<u64> {
        self.check_power()?;
        parts(path).iter().try_fold(ROOT, |at, name| match self.nodes.get(&at) {
            Some(Node::Dir(dir)) => {
                dir.current.get(name).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
            }
            _ => Err(io::ErrorKind::NotADirectory.into()),
        })
    }

    fn parent(&self, path: &Path) -> io::Result<(u64, String)> {
        let name = parts(path).pop().ok_or(io::ErrorKind::InvalidInput)?;
        Ok((self.find(path.parent().unwrap_or_else(|| Path::new("")))?, name))
    }

    fn access(&mut self, inode: u64) -> Access {
        self.next += 1;
        Access { inode, handle: self.next, restarts: self.restarts }
    }

    fn insert(&mut self, node: Node) -> u64 {
        self.next += 1;
        self.nodes.insert(self.next, node);
        self.next
    }

    /// Removes files and directories that are no longer reachable, even if they are still open.
    fn remove_unreachable(&mut self) {
        let mut reached = BTreeSet::from([ROOT]);
        let mut open = vec![ROOT];
        while let Some(inode) = open.pop() {
            if let Some(Node::Dir(dir)) = self.nodes.get(&inode) {
                let set = dir.changes.iter().filter_map(|change| match change {
                    Change::Set(_, inode) => Some(inode),
                    _ => None,
                });
                let children = dir.current.values().chain(dir.durable.values()).chain(set);
                open.extend(children.copied().filter(|&child| reached.insert(child)));
            }
        }
        self.nodes.retain(|inode, _| reached.contains(inode));
    }
}

impl Fault {
    fn error(self) -> io::Error {
        match self {
            Self::NoSpace => io::ErrorKind::StorageFull.into(),
            Self::Io | Self::Short => io::Error::other("simulated I/O error"),
            Self::PowerLoss => io::Error::other("simulated power loss"),
        }
    }
}
