//! Reads a history file. The README describes its format.

use std::io::Read as _;
use std::path::Path;

use anyhow::{Context as _, bail};
use bytes::{Buf as _, Bytes};

/// The first bytes of a zstd frame. No record begins with them.
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// One revision of a history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) key: Bytes,
    /// `None` for a delete.
    pub(super) value: Option<Bytes>,
}

/// Reads all changes into memory.
pub(super) fn read(path: &Path) -> anyhow::Result<Vec<Change>> {
    let changes = std::fs::read(path).map_err(anyhow::Error::from).and_then(parse);
    changes.with_context(|| format!("cannot read the history {}", path.display()))
}

fn parse(mut file: Vec<u8>) -> anyhow::Result<Vec<Change>> {
    if file.starts_with(&ZSTD_MAGIC) {
        let mut plain = Vec::new();
        let mut decoder = zstd::Decoder::new(file.as_slice())?;
        // Histories compress best with `zstd --long`, which can exceed the default limit.
        decoder.window_log_max(30)?;
        decoder.read_to_end(&mut plain)?;
        file = plain;
    }
    let mut rest = Bytes::from(file);
    let mut changes = Vec::new();
    while let Ok(operation) = rest.try_get_u8() {
        let number = changes.len() + 1;
        let fields = field(&mut rest).zip(field(&mut rest));
        let (key, value) = fields.with_context(|| format!("record {number} is incomplete"))?;
        changes.push(match operation {
            0 => Change { key, value: Some(value) },
            1 => Change { key, value: None },
            other => bail!("record {number} has the unknown operation {other}"),
        });
    }
    Ok(changes)
}

fn field(rest: &mut Bytes) -> Option<Bytes> {
    let length = rest.try_get_u32_le().ok()? as usize;
    (length <= rest.len()).then(|| rest.split_to(length))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &[u8] = b"\0\x01\0\0\0k\x02\0\0\0vw\x01\x01\0\0\0k\0\0\0\0";

    #[test]
    fn plain_and_compressed_files_have_the_same_changes() {
        let changes =
            [Change { key: "k".into(), value: Some("vw".into()) }, Change { key: "k".into(), value: None }];
        assert_eq!(parse(FILE.to_vec()).unwrap(), changes);
        assert_eq!(parse(zstd::encode_all(FILE, 1).unwrap()).unwrap(), changes);
    }

    #[test]
    fn errors_name_the_record() {
        let error = |file: &[u8]| parse(file.to_vec()).unwrap_err().to_string();
        assert_eq!(error(&FILE[..FILE.len() - 1]), "record 2 is incomplete");
        assert_eq!(error(b"\x07\0\0\0\0\0\0\0\0"), "record 1 has the unknown operation 7");
    }
}
