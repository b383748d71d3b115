//! Walks a tree of redb, and continues behind damaged pages.

use std::os::unix::fs::FileExt as _;

use super::page::{self, Link, Node, Pair, Widths};
use crate::checked_file::CheckedFile;

/// The maximum depth of a tree. Real ones have fewer than ten levels.
const MAX_DEPTH: usize = 64;

/// A page with rows. A damaged branch or an unreadable page is a leaf without any.
pub(super) struct Leaf<'a> {
    /// The position in the file, in bytes.
    pub(super) offset: u64,
    /// Whether the page has the checksum that its parent expects.
    pub(super) is_intact: bool,
    pub(super) pairs: Vec<Pair<'a>>,
}

type Visit<'a, E> = dyn FnMut(Leaf<'_>) -> Result<(), E> + 'a;

/// Calls `visit` with the leaves below `root` in their order.
pub(super) fn walk<E>(
    file: &CheckedFile,
    root: Link,
    widths: Widths,
    visit: &mut Visit<'_, E>,
) -> Result<(), E> {
    descend(file, root, widths, 0, visit)
}

/// Returns the bytes of a page, or none if they cannot be read.
pub(super) fn read(file: &CheckedFile, offset: u64, len: u64) -> Vec<u8> {
    if offset + len > file.len() {
        return Vec::new();
    }
    let mut bytes = vec![0; len as usize];
    file.file.read_exact_at(&mut bytes, offset).map(|()| bytes).unwrap_or_default()
}

fn descend<E>(
    file: &CheckedFile,
    link: Link,
    widths: Widths,
    depth: usize,
    visit: &mut Visit<'_, E>,
) -> Result<(), E> {
    let mut bytes = read(file, link.offset, link.len);
    page::correct_branch(&mut bytes, link.checksum);
    let (node, checksum) = page::parse(&bytes, widths).unzip();
    let is_intact = checksum.flatten() == Some(link.checksum);
    match node {
        Some(Node::Leaf(pairs)) => visit(Leaf { offset: link.offset, is_intact, pairs }),
        Some(Node::Branch(children)) if is_intact && depth < MAX_DEPTH => {
            children.into_iter().try_for_each(|child| descend(file, child, widths, depth + 1, visit))
        }
        // A branch with another checksum could lead to old rows, or to those of another bucket.
        _ => visit(Leaf { offset: link.offset, is_intact: false, pairs: Vec::new() }),
    }
}
