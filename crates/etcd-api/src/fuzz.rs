//! Functions for the fuzz targets (`tests/fuzz`). They call decoders that are otherwise private, and are not part of
//! the API.

use axum::body::Body;
use bytes::Bytes;
use http_body_util::{Full, StreamBody};

use crate::body::RequestBody;
use crate::grpc::MessageReader;

/// Decodes a JSON request of the gateway. The first byte selects the method.
pub fn gateway_request(data: &[u8]) {
    if let Some((number, json)) = data.split_first() {
        crate::gateway::fuzz::request(usize::from(*number), json);
    }
}

/// Encodes the bytes of a response as JSON. The first byte selects the method.
pub fn gateway_response(data: &[u8]) {
    if let Some((number, wire)) = data.split_first() {
        crate::gateway::fuzz::response(usize::from(*number), wire);
    }
}

/// Reads the body of a unary gRPC request in one piece, and again in smaller pieces. The first byte is the size of
/// the pieces.
///
/// # Panics
/// If the results are different.
pub fn grpc_body(data: &[u8]) {
    const LIMIT: usize = 1 << 20;
    let Some((piece, body)) = data.split_first() else { return };
    let whole = Full::new(Bytes::copy_from_slice(body));
    let pieces: Vec<_> = body
        .chunks(usize::from(*piece).max(1))
        .map(|piece| Ok::<_, std::convert::Infallible>(http_body::Frame::data(Bytes::copy_from_slice(piece))))
        .collect();
    let cut = StreamBody::new(futures_util::stream::iter(pieces));
    // The bodies are complete, so this never waits.
    let read = |body| {
        let mut body = RequestBody::Local(body);
        futures_util::FutureExt::now_or_never(async move {
            let mut message = MessageReader::new(LIMIT);
            while !message.fill(&mut body, message.size() + LIMIT / 8).await? {}
            message.finish()
        })
    };
    let whole = read(Body::new(whole)).expect("a complete body is read at once");
    let cut = read(Body::new(cut)).expect("a complete body is read at once");
    assert_eq!(whole.is_ok(), cut.is_ok(), "the pieces matter");
    if let (Ok(whole), Ok(cut)) = (whole, cut) {
        assert_eq!(whole, cut, "the pieces matter");
    }
}
