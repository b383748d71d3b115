//! The wire format of gRPC on HTTP/2: frames, trailers and timeouts. There is no I/O.
//!
//! tonic only has these inside its codecs, which copy each message through a buffer. Its error texts also differ from those of
//! grpc-go, which clients of etcd search for.

mod deadline;
mod frame;
mod status;

pub use deadline::timeout;
pub use frame::{
    PREFIX, SEND_LIMIT, decode, encode, encode_into, message_size, prefix, take_message, too_large,
};
pub use status::{error_in, response, trailers};
