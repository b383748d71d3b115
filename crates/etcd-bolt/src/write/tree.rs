//! Builds a tree from the leaves to the root while the rows are added.

use super::node::Node;
use super::pages::Pages;
use crate::{MAX_KEY_BYTES, MAX_VALUE_BYTES, WriteError};

/// The minimum number of rows in a leaf that bbolt would split. So two large values may share a page.
const MIN_ROWS: usize = 2;

/// The unfinished pages of one tree, one for each level.
pub(super) struct Tree {
    leaf: Node,
    /// The branch pages. The lowest level comes first.
    branches: Vec<Node>,
    /// The last key.
    last: Vec<u8>,
}

impl Tree {
    /// Creates an empty tree. All its rows have these flags.
    pub(super) fn new(flags: u32) -> Self {
        Self { leaf: Node::leaf(flags), branches: Vec::new(), last: Vec::new() }
    }

    pub(super) fn put(&mut self, pages: &mut Pages<'_>, key: &[u8], value: &[u8]) -> Result<(), WriteError> {
        let page = pages.next();
        if !(1..=MAX_KEY_BYTES).contains(&key.len()) {
            return Err(WriteError::KeyLength { page, bytes: key.len() });
        }
        if value.len() > MAX_VALUE_BYTES {
            return Err(WriteError::ValueLength { page, bytes: value.len() });
        }
        if key <= self.last.as_slice() {
            return Err(WriteError::Order { page });
        }
        self.last.clear();
        self.last.extend_from_slice(key);
        if self.leaf.len() >= MIN_ROWS && self.leaf.is_full_for(key.len() + value.len()) {
            let (first, id) = self.leaf.write(pages)?;
            self.add_child(pages, 0, &first, id)?;
        }
        self.leaf.push_row(key, value);
        Ok(())
    }

    /// Adds a page to the branch of this level. If the branch is full, it is written first.
    ///
    /// The last child is moved to the next branch, so that each branch has at least two children. bbolt
    /// requires this.
    fn add_child(
        &mut self,
        pages: &mut Pages<'_>,
        level: usize,
        key: &[u8],
        page: u64,
    ) -> Result<(), WriteError> {
        if level == self.branches.len() {
            self.branches.push(Node::branch());
        }
        let branch = &mut self.branches[level];
        if branch.len() > 2
            && branch.is_full_for(key.len())
            && let Some((last_key, last)) = branch.pop_child()
        {
            let (first, id) = branch.write(pages)?;
            branch.push_child(&last_key, last);
            self.add_child(pages, level + 1, &first, id)?;
        }
        self.branches[level].push_child(key, page);
        Ok(())
    }

    /// Writes all unfinished pages, starting with the leaf. Returns the root page.
    pub(super) fn finish(mut self, pages: &mut Pages<'_>) -> Result<u64, WriteError> {
        let (mut first, mut page) = self.leaf.write(pages)?;
        let mut level = 0;
        while level < self.branches.len() {
            self.add_child(pages, level, &first, page)?;
            (first, page) = self.branches[level].write(pages)?;
            level += 1;
        }
        Ok(page)
    }
}
