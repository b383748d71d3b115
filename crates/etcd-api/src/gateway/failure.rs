//! The error responses of the gateway.
//!
//! They have the fields of etcd 3.7, `code` and `message`. The fields of etcd 3.4 and 3.5 follow, because clients that
//! were written for these versions read them.

use http::header::{CONTENT_TYPE, HeaderValue, WWW_AUTHENTICATE};
use http::{Response, StatusCode};
use tonic::{Code, Status};

use super::encode::string;
use crate::grpc::Body;

/// The status that nginx uses if the client has closed the request.
const CLIENT_CLOSED_REQUEST: StatusCode = match StatusCode::from_u16(499) {
    Ok(status) => status,
    Err(_) => panic!("a status has three digits"),
};

/// Returns the response for a failed call.
pub(super) fn failure(status: &Status) -> Response<Body> {
    let mut response = json(http_status(status.code()), error_body(status));
    if status.code() == Code::Unauthenticated
        && let Ok(text) = HeaderValue::try_from(status.message())
    {
        response.headers_mut().insert(WWW_AUTHENTICATE, text);
    }
    response
}

fn error_body(status: &Status) -> Vec<u8> {
    let mut body = Vec::new();
    begin_status(status, &mut body);
    body.extend_from_slice(b",\"error\":");
    string(status.message(), &mut body);
    body.push(b'}');
    body
}

/// Returns the response for a stream that has failed before its first message.
pub(super) fn stream_failure(status: &Status) -> Response<Body> {
    json(http_status(status.code()), chunk(status))
}

/// Returns the last line of a stream that has failed.
pub(super) fn chunk(status: &Status) -> Vec<u8> {
    let (code, http) = (status.code() as i32, http_status(status.code()));
    let mut chunk = b"{\"error\":".to_vec();
    begin_status(status, &mut chunk);
    let old = format!(",\"grpc_code\":{code},\"http_code\":{},\"http_status\":", http.as_u16());
    chunk.extend_from_slice(old.as_bytes());
    string(http.canonical_reason().unwrap_or_default(), &mut chunk);
    chunk.extend_from_slice(b"}}\n");
    chunk
}

/// Appends an object with the code and the text, without its end.
fn begin_status(status: &Status, out: &mut Vec<u8>) {
    out.extend_from_slice(format!("{{\"code\":{},\"message\":", status.code() as i32).as_bytes());
    string(status.message(), out);
}

fn json(status: StatusCode, body: Vec<u8>) -> Response<Body> {
    let mut response = Response::new(Body::http(body.into()));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// Source: grpc-gateway `runtime/errors.go` `HTTPStatusFromCode`, as etcd 3.7.1 has it.
const fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::Cancelled => CLIENT_CLOSED_REQUEST,
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `code`, `message`, the line break and the header were observed on etcd 3.7.1.
    #[test]
    fn errors_have_the_fields_of_etcd_3_7_and_of_older_versions() {
        let status = Status::unauthenticated("no");
        assert_eq!(error_body(&status), br#"{"code":16,"message":"no","error":"no"}"#);
        assert_eq!(failure(&status).headers()[WWW_AUTHENTICATE], "no");
        let line = r#"{"error":{"code":16,"message":"no","grpc_code":16,"http_code":401,"http_status":"Unauthorized"}}"#;
        assert_eq!(String::from_utf8_lossy(&chunk(&status)), format!("{line}\n"));
    }
}
