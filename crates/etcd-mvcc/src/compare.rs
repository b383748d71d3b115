//! The compares of a transaction.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::ops::ControlFlow;

use etcd_proto::etcdserverpb::Compare;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};

use crate::index::Span;
use crate::key_index::Version;
use crate::restore::StoredPair;
use crate::selection::FoundKey;
use crate::view::View;
use crate::{Budget, RangeError};

/// Returns whether all keys in the range of `compare` satisfy it. Stops at the first key that does not.
///
/// If there is no key, a compare of the value is not satisfied, and other compares use the value 0.
pub(crate) fn holds(view: &View<'_>, compare: &Compare, budget: &mut Budget<'_>) -> Result<bool, RangeError> {
    let condition = Condition::of(compare);
    let mut found = Vec::new();
    let outcome = match Span::new(&compare.key, &compare.range_end) {
        Span::Key(key) => match view.inner.index.at(key, view.now()) {
            Some(version) if condition.needs_row() => {
                found.push(FoundKey::new(version, Box::default()));
                Some(condition.holds_for_rows(view, &found, budget)?)
            }
            version => version.map(|version| condition.holds_for(&Subject::of(&version))),
        },
        span => condition.holds_for_range(view, span, budget)?,
    };
    Ok(outcome.unwrap_or_else(|| condition.holds_without_key()))
}

/// The condition of a compare.
pub(crate) struct Condition<'a> {
    pub(crate) target: Option<CompareTarget>,
    pub(crate) result: Option<CompareResult>,
    operand: Option<&'a TargetUnion>,
}

/// The version to compare.
#[derive(Default)]
pub(crate) struct Subject<'a> {
    created: i64,
    modified: i64,
    version: i64,
    pub(crate) value: &'a [u8],
    lease: i64,
}

impl<'a> Subject<'a> {
    pub(crate) fn of(version: &Version) -> Self {
        let Version { modified, created, version } = *version;
        Self { created, modified: modified.main, version, ..Self::default() }
    }

    pub(crate) fn with_row(version: &Version, head: &StoredPair<'a>) -> Self {
        Self { value: head.value, lease: head.lease, ..Self::of(version) }
    }

    /// Returns the field for a target, or 0 for the value.
    pub(crate) const fn number(&self, target: CompareTarget) -> i64 {
        match target {
            CompareTarget::Version => self.version,
            CompareTarget::Create => self.created,
            CompareTarget::Mod => self.modified,
            CompareTarget::Lease => self.lease,
            CompareTarget::Value => 0,
        }
    }
}

impl<'a> Condition<'a> {
    pub(crate) fn of(compare: &'a Compare) -> Self {
        Self {
            target: CompareTarget::try_from(compare.target).ok(),
            result: CompareResult::try_from(compare.result).ok(),
            operand: compare.target_union.as_ref(),
        }
    }

    /// Returns whether the value or the lease is compared. All other fields are in the index.
    pub(crate) fn needs_row(&self) -> bool {
        matches!(self.target, Some(CompareTarget::Value | CompareTarget::Lease))
    }

    /// Returns whether the condition is satisfied if the key does not exist.
    pub(crate) fn holds_without_key(&self) -> bool {
        self.target != Some(CompareTarget::Value) && self.holds_for(&Subject::default())
    }

    /// Returns whether all keys of a range satisfy the condition, or `None` if the range is empty.
    fn holds_for_range(
        &self,
        view: &View<'_>,
        span: Span<'_>,
        budget: &mut Budget<'_>,
    ) -> Result<Option<bool>, RangeError> {
        // Filled while the index is locked. The rows are read without the lock.
        let walked = RefCell::new(Walked { found: Vec::new(), visited: 0, outcome: None });
        view.inner.index.walk(
            span,
            |_, index| {
                let mut walked = walked.borrow_mut();
                walked.visited += 1;
                if walked.outcome == Some(false) {
                    return;
                }
                let Some(version) = index.at(view.now()) else { return };
                if self.needs_row() {
                    walked.found.push(FoundKey::new(version, Box::default()));
                } else {
                    walked.outcome = Some(self.holds_for(&Subject::of(&version)));
                }
            },
            || {
                let mut walked = walked.borrow_mut();
                budget.count_keys(std::mem::take(&mut walked.visited))?;
                if !walked.found.is_empty() {
                    walked.outcome = Some(self.holds_for_rows(view, &walked.found, budget)?);
                    walked.found.clear();
                }
                Ok::<bool, RangeError>(walked.outcome != Some(false))
            },
        )?;
        Ok(walked.into_inner().outcome)
    }

    fn holds_for_rows(
        &self,
        view: &View<'_>,
        found: &[FoundKey],
        budget: &mut Budget<'_>,
    ) -> Result<bool, RangeError> {
        let flow = view.rows(found, |found, row| {
            budget.count_pair(row.len())?;
            let head = StoredPair::read(row).ok_or_else(|| view.mark_corrupt(found.version.modified))?;
            let subject = Subject::with_row(&found.version, &head);
            Ok(if self.holds_for(&subject) { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })?;
        Ok(flow.is_continue())
    }

    fn holds_for(&self, subject: &Subject<'_>) -> bool {
        let ordering = self.compare(subject);
        match self.result {
            Some(CompareResult::Equal) => ordering.is_eq(),
            Some(CompareResult::NotEqual) => ordering.is_ne(),
            Some(CompareResult::Greater) => ordering.is_gt(),
            Some(CompareResult::Less) => ordering.is_lt(),
            None => true,
        }
    }

    fn compare(&self, subject: &Subject<'_>) -> Ordering {
        match self.target {
            Some(CompareTarget::Value) => subject.value.cmp(self.value()),
            Some(target) => subject.number(target).cmp(&self.number()),
            None => Ordering::Equal,
        }
    }

    /// Returns the number to compare with. It is 0 if the operand is missing or does not match the target.
    pub(crate) fn number(&self) -> i64 {
        match (self.target, self.operand) {
            (Some(CompareTarget::Create), Some(TargetUnion::CreateRevision(number)))
            | (Some(CompareTarget::Mod), Some(TargetUnion::ModRevision(number)))
            | (Some(CompareTarget::Version), Some(TargetUnion::Version(number)))
            | (Some(CompareTarget::Lease), Some(TargetUnion::Lease(number))) => *number,
            _ => 0,
        }
    }

    /// Returns the value to compare with. It is empty if the operand is missing or does not match the target.
    pub(crate) fn value(&self) -> &'a [u8] {
        match (self.target, self.operand) {
            (Some(CompareTarget::Value), Some(TargetUnion::Value(value))) => value,
            _ => &[],
        }
    }
}

/// The progress of checking a condition.
struct Walked {
    /// The keys whose rows must be read.
    found: Vec<FoundKey>,
    visited: usize,
    /// `None` until a key was found.
    outcome: Option<bool>,
}
