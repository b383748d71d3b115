//! The exit codes for errors of calls.

use etcd_cli::{Code, Failure};
use etcd_clientv3::CallError;

/// Returns a function that converts an error of a call to a failure with this exit code.
pub(crate) fn with_code(code: Code) -> impl FnOnce(CallError) -> Failure {
    move |error| Failure { code: code as u8, ..error.into() }
}
