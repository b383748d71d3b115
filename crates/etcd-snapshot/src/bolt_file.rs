//! Writes a database in the format of Go's etcd.

use std::io::Write;

use etcd_bolt::{Layout, Writer};

use crate::{Content, CopyError, Sink};

/// A planned database file of Go's etcd. Its size is known, but it is not written yet.
pub struct BoltFile {
    content: Content,
    layout: Layout,
}

impl BoltFile {
    /// Plans the file. This reads all rows once, but not the large values of this server.
    ///
    /// # Errors
    /// If the rows cannot be read, or a key is invalid in Go's etcd.
    pub fn plan(content: Content) -> Result<Self, CopyError> {
        let layout = Layout::measure(|file| content.measure(file))?;
        Ok(Self { content, layout })
    }

    /// Returns the size of the file in bytes.
    pub fn bytes(&self) -> u64 {
        self.layout.bytes()
    }

    /// Writes the file sequentially, in large chunks.
    ///
    /// # Errors
    /// If the rows cannot be read, or `out` fails. The written part is not a valid database.
    pub fn write_to(&self, out: &mut dyn Write) -> Result<(), CopyError> {
        self.layout.write(out, |file| self.content.copy_to(file))
    }
}

impl Sink for Writer<'_> {
    fn bucket(&mut self, name: &str) -> Result<(), CopyError> {
        Ok(self.bucket(name.as_bytes())?)
    }

    fn row(&mut self, key: &[u8], value: &[u8]) -> Result<(), CopyError> {
        Ok(self.put(key, value)?)
    }
}
