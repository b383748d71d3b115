//! Error responses.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use etcd_cli::Failure;
use etcd_clientv3::CallError;
use serde_json::json;

/// An error response with a message for the page.
#[derive(Debug)]
pub(super) struct HttpError {
    status: StatusCode,
    reason: String,
}

impl HttpError {
    pub(super) fn new(status: StatusCode, reason: impl Into<String>) -> Self {
        Self { status, reason: reason.into() }
    }
}

impl From<CallError> for HttpError {
    fn from(error: CallError) -> Self {
        Self::new(StatusCode::BAD_GATEWAY, message(error))
    }
}

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        (self.status, Json(json!({ "error": self.reason }))).into_response()
    }
}

/// Returns the message of an error, with the reasons why no member could be reached.
pub(super) fn message(error: CallError) -> String {
    let is_late = matches!(error, CallError::Deadline(_));
    let failure = Failure::from(error);
    match failure.notes.as_slice() {
        [] if is_late => "the cluster has not responded in time".to_owned(),
        [] => failure.text.unwrap_or_default(),
        notes => notes.join("; "),
    }
}
