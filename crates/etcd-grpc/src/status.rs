//! The headers and trailers of responses.

use http::{HeaderMap, HeaderName, HeaderValue, Response, header};
use tonic::{Code, Status};

const STATUS: HeaderName = HeaderName::from_static("grpc-status");

/// Returns a response with the content type of gRPC. Its body must end with [`trailers`].
pub fn response<B>(body: B) -> Response<B> {
    let mut response = Response::new(body);
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    response
}

/// Returns the trailers of a call that has ended with `error`, or successfully.
pub fn trailers(error: Option<&Status>) -> HeaderMap {
    let mut trailers = HeaderMap::with_capacity(if error.is_some() { 2 } else { 1 });
    match error {
        None => _ = trailers.insert(STATUS, HeaderValue::from_static("0")),
        Some(status) if status.add_header(&mut trailers).is_ok() => {}
        // The text is not valid in a header, but the code is.
        Some(status) => _ = trailers.insert(STATUS, HeaderValue::from(status.code() as i32)),
    }
    trailers
}

/// Returns the status in trailers, or in the headers of a response without messages, unless it is `Ok`.
pub fn error_in(headers: &HeaderMap) -> Option<Status> {
    Status::from_header_map(headers).filter(|status| status.code() != Code::Ok)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trailers_keep_code_and_text() {
        for text in
            ["", "etcdserver: no leader", "two\nlines, \"quoted\", 100 %", "caf\u{e9} \u{4f60} \0\x7f"]
        {
            for code in [Code::Unavailable, Code::ResourceExhausted, Code::Internal] {
                let found = error_in(&trailers(Some(&Status::new(code, text)))).expect("a status");
                assert_eq!((found.code(), found.message()), (code, text));
            }
        }
        assert_eq!(trailers(None)[STATUS], "0");
        assert!(error_in(&trailers(None)).is_none());
    }
}
