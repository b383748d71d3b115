//! Writes a message with its frame, and reads it again.
#![expect(clippy::print_stdout, reason = "an example")]

use bytes::BytesMut;

fn main() -> Result<(), tonic::Status> {
    let mut received = BytesMut::new();
    etcd_grpc::encode_into(&"hello".to_owned(), &mut received)?;
    while let Some(message) = etcd_grpc::take_message(&mut received, 1 << 20)? {
        println!("{}", etcd_grpc::decode::<String>(message)?);
    }
    Ok(())
}
