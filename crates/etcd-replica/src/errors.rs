//! Converts errors of the member's parts into errors for clients.

use std::iter::successors;

use etcd_api::Error;
use etcd_apply::{ApplyError, Response};
use etcd_auth::AuthError;
use etcd_consensus::SubmitError;
use etcd_mvcc::{CompactError, RangeError, WriteError};
use etcd_storage::{Corruption, Failure};
use etcd_telemetry::with_causes;

use crate::response_limits::RESPONSE_BYTES;

pub(crate) fn unexpected(response: &Response) -> Error {
    Error::Unknown(format!("etcdserver: unexpected outcome {response:?}").into())
}

pub(crate) fn submit_error(error: SubmitError) -> Error {
    match error {
        SubmitError::TooManyRequests => Error::TooManyRequests,
        _ => Error::Stopped,
    }
}

pub(crate) fn apply_error(error: ApplyError) -> Error {
    match error {
        ApplyError::Write(error) => write_error(error),
        ApplyError::Compact(CompactError::Compacted) => Error::Compacted,
        ApplyError::Compact(CompactError::FutureRevision) => Error::FutureRevision,
        ApplyError::LeaseNotFound => Error::LeaseNotFound,
        ApplyError::Auth(error) => auth_error(error),
        ApplyError::NoSpace => Error::NoSpace,
        ApplyError::Corrupt => Error::Corrupt,
        ApplyError::LeaseExists => Error::LeaseExists,
        ApplyError::LeaseTtlTooLarge => Error::LeaseTtlTooLarge,
        other => Error::Unknown(format!("etcdserver: {other}").into()),
    }
}

fn write_error(error: WriteError) -> Error {
    match error {
        WriteError::KeyNotFound => Error::KeyNotFound,
        WriteError::Range(error) => range_error(error),
        other => Error::Unknown(format!("etcdserver: {other}").into()),
    }
}

pub(crate) fn range_error(error: RangeError) -> Error {
    match error {
        RangeError::Compacted => Error::Compacted,
        RangeError::FutureRevision => Error::FutureRevision,
        // A snapshot of the leader is being installed. The client can repeat the request.
        RangeError::Missing { .. } => Error::Timeout,
        RangeError::OverBudget => Error::ResponseOverLimit { limit: RESPONSE_BYTES },
        RangeError::Abandoned => Error::Canceled,
        error if error.is_unreadable() => Error::StorageFailed,
        other => Error::Unknown(format!("etcdserver: {other}").into()),
    }
}

/// Converts the error of an operation on the whole database, such as a backup.
pub(crate) fn storage_error(error: impl std::error::Error + 'static) -> Error {
    let mut causes = successors(Some::<&dyn std::error::Error>(&error), |&error| error.source());
    if causes.any(|cause| cause.is::<Corruption>() || cause.is::<Failure>()) {
        return Error::StorageFailed;
    }
    Error::Unknown(format!("etcdserver: {}", with_causes(&error)).into())
}

pub(crate) fn auth_error(error: AuthError) -> Error {
    match error {
        AuthError::RootUserNotExist => Error::RootUserNotExist,
        AuthError::RootRoleNotExist => Error::RootRoleNotExist,
        AuthError::UserExists => Error::UserAlreadyExists,
        AuthError::UserEmpty => Error::UserEmpty,
        AuthError::UserNotFound => Error::UserNotFound,
        AuthError::RoleExists => Error::RoleAlreadyExists,
        AuthError::RoleNotFound => Error::RoleNotFound,
        AuthError::RoleEmpty => Error::RoleEmpty,
        AuthError::PermissionNotGiven => Error::PermissionNotGiven,
        AuthError::AuthFailed => Error::AuthFailed,
        AuthError::PermissionDenied => Error::PermissionDenied,
        AuthError::RoleNotGranted => Error::RoleNotGranted,
        AuthError::PermissionNotGranted => Error::PermissionNotGranted,
        AuthError::NotEnabled => Error::AuthNotEnabled,
        AuthError::OldRevision => Error::AuthOldRevision,
        AuthError::InvalidToken => Error::InvalidAuthToken,
        AuthError::InvalidManagement => Error::InvalidAuthManagement,
        // This error is not in etcd's error table.
        other => Error::Unknown(format!("auth: {other}").into()),
    }
}

#[cfg(test)]
mod tests {
    use etcd_storage::{DefragmentError, ReadError, SnapshotError};

    use super::*;

    #[test]
    fn clients_of_a_failed_storage_are_sent_to_another_member() {
        let corrupt = || ReadError::Corrupt(Corruption::new("db", "damage"));
        let full = etcd_storage::WriteError::Failed(Failure::DiskFull("no space".into()));
        assert_eq!(range_error(corrupt().into()), Error::StorageFailed);
        assert_eq!(storage_error(SnapshotError::Read(corrupt())), Error::StorageFailed);
        assert_eq!(storage_error(SnapshotError::Commit(full)), Error::StorageFailed);
        assert!(matches!(storage_error(DefragmentError::TooManyChanges), Error::Unknown(_)));
    }
}
