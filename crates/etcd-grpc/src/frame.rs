//! gRPC frames: a byte with flags, the length of the message in four bytes (big endian), and the message.

use bytes::{BufMut as _, Bytes, BytesMut};
use prost::Message;
use tonic::Status;

/// The size of the flags and the length.
pub const PREFIX: usize = 5;

/// The maximum size of a message that grpc-go sends.
pub const SEND_LIMIT: usize = i32::MAX as usize;

/// Encodes a message with its frame.
///
/// # Errors
/// `ResourceExhausted` if the message is larger than 2 GiB - 1.
pub fn encode<M: Message>(message: &M) -> Result<Bytes, Status> {
    let mut frame = BytesMut::new();
    encode_into(message, &mut frame)?;
    Ok(frame.freeze())
}

/// Appends a message with its frame.
///
/// # Errors
/// The errors of [`encode`].
pub fn encode_into<M: Message>(message: &M, out: &mut BytesMut) -> Result<(), Status> {
    let size = message.encoded_len();
    let Some(length) = u32::try_from(size).ok().filter(|_| size <= SEND_LIMIT) else {
        return Err(Status::resource_exhausted(format!(
            "grpc: trying to send message larger than max ({size} vs. {SEND_LIMIT})"
        )));
    };
    out.reserve(PREFIX + size);
    let before = out.len();
    out.put_slice(&prefix(length));
    // `encode` would calculate the length of each nested message again.
    message.encode_raw(out);
    debug_assert_eq!(out.len() - before, PREFIX + size, "prost tells the exact size");
    Ok(())
}

/// Decodes a request without its frame.
///
/// # Errors
/// `Internal`, with the text of grpc-go.
pub fn decode<M: Message + Default>(bytes: Bytes) -> Result<M, Status> {
    M::decode(bytes).map_err(|error| Status::internal(format!("grpc: error unmarshalling request: {error}")))
}

/// Returns the prefix of an uncompressed message of `size` bytes.
pub const fn prefix(size: u32) -> [u8; PREFIX] {
    let [a, b, c, d] = size.to_be_bytes();
    [0, a, b, c, d]
}

/// Returns the size of the message that follows a prefix.
///
/// # Errors
/// `ResourceExhausted` if it is above `limit`, `Unimplemented` if the message is compressed, and `Internal` for unknown flags.
pub fn message_size(prefix: [u8; PREFIX], limit: usize) -> Result<usize, Status> {
    let [flag, length @ ..] = prefix;
    match flag {
        0 => {}
        1 => return Err(Status::unimplemented("grpc: no decompressor is installed")),
        _ => return Err(Status::internal(format!("grpc: received unexpected payload format {flag}"))),
    }
    let size = u32::from_be_bytes(length) as usize;
    if size > limit { Err(too_large(size, limit)) } else { Ok(size) }
}

/// Takes the first message out of `received`, without its prefix. Returns `None` if it is not complete yet.
///
/// # Errors
/// The errors of [`message_size`].
pub fn take_message(received: &mut BytesMut, limit: usize) -> Result<Option<Bytes>, Status> {
    let Some(prefix) = received.first_chunk::<PREFIX>() else { return Ok(None) };
    let end = PREFIX + message_size(*prefix, limit)?;
    Ok((received.len() >= end).then(|| received.split_to(end).freeze().slice(PREFIX..)))
}

/// Returns the error for a received message of `size` bytes that exceeds `limit`.
pub fn too_large(size: usize, limit: usize) -> Status {
    Status::resource_exhausted(format!("grpc: received message larger than max ({size} vs. {limit})"))
}
