//! The checksum at the end of a backup.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use anyhow::{Context as _, Result, bail};
use aws_lc_rs::digest;
use etcd_cli::{Progress, go};

/// The length of the checksum. The bytes before it are whole pages of a database.
const DIGEST_BYTES: u64 = 32;
const PAGE_BYTES: u64 = 512;

/// Checks the checksum of a backup. A copied database has none.
///
/// # Source
/// etcd `etcdutl/snapshot/v3_snapshot.go` copyAndVerifyDB.
pub(crate) fn check(path: &Path) -> Result<()> {
    let mut file = File::open(path).with_context(|| format!("cannot read {}", path.display()))?;
    let size = file.metadata()?.len();
    if size % PAGE_BYTES != DIGEST_BYTES {
        bail!("snapshot missing hash but --skip-hash-check=false");
    }
    let found = compute(&file, size - DIGEST_BYTES)?;
    let mut expected = Vec::new();
    file.read_to_end(&mut expected)?;
    if found.as_ref() != expected {
        bail!("expected sha256 {}, got {}", format_bytes(&expected), format_bytes(found.as_ref()));
    }
    Ok(())
}

/// Turns a database of Go's etcd into a backup, and syncs it.
pub(crate) fn append(path: &Path) -> Result<()> {
    let write = || {
        let mut file = File::options().read(true).append(true).open(path)?;
        let sum = compute(&file, file.metadata()?.len())?;
        file.write_all(sum.as_ref())?;
        file.sync_all()
    };
    write().with_context(|| format!("cannot write {}", path.display()))
}

/// Returns the checksum of the next `total` bytes.
fn compute(file: &File, total: u64) -> io::Result<digest::Digest> {
    let mut sum =
        Sum { digest: digest::Context::new(&digest::SHA256), progress: Progress::new(), done: 0, total };
    io::copy(&mut file.take(total), &mut sum)?;
    Ok(sum.digest.finish())
}

/// Formats bytes like Go.
fn format_bytes(bytes: &[u8]) -> String {
    let numbers: Vec<String> = bytes.iter().map(u8::to_string).collect();
    format!("[{}]", numbers.join(" "))
}

struct Sum {
    digest: digest::Context,
    progress: Progress,
    done: u64,
    total: u64,
}

impl io::Write for Sum {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.digest.update(bytes);
        self.done += bytes.len() as u64;
        self.progress.show("checking the checksum", self.done, self.total, go::size);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
