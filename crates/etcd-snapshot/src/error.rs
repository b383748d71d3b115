//! The error type of this crate.

use std::error::Error;
use std::io;

use etcd_membership::MemberId;
use etcd_storage::Bucket;

/// The error of copying a database.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CopyError {
    /// The database of this server could not be read.
    #[error("could not read the database")]
    Database(#[from] etcd_storage::ReadError),
    /// The file is not a database of Go's etcd.
    #[error("could not open the database of Go's etcd")]
    Open(#[from] etcd_bolt::OpenError),
    /// The database of Go's etcd could not be read.
    #[error("could not read the database of Go's etcd")]
    Bolt(#[from] etcd_bolt::ReadError),
    /// The new file for Go's etcd could not be written.
    #[error("could not write in the format of Go's etcd")]
    WriteBolt(#[from] etcd_bolt::WriteError),
    /// The new file for this server could not be written.
    #[error(transparent)]
    Build(#[from] etcd_storage::BuildError),
    /// A received stream could not be stored as a database.
    #[error(transparent)]
    Receive(#[from] etcd_storage::ReceiveError),
    /// A received file could not be stored.
    #[error("could not store the received database")]
    Spool(#[source] io::Error),
    /// The received database has a higher applied index than its snapshot message.
    #[error("the applied index of the database is {applied}, but its snapshot message has index {index}")]
    Ahead {
        /// The applied index of the database.
        applied: u64,
        /// The index of the snapshot message.
        index: u64,
    },
    /// The members in a database of Go's etcd are not those of Raft's configuration.
    #[error(
        "the database and the Raft log disagree about member {id}; first upgrade Go's etcd to 3.5.26 or later, which repairs this"
    )]
    StaleMember {
        /// A member that is missing in one of them, or has another role.
        id: MemberId,
    },
    /// The name of a bucket is not valid text.
    #[error("invalid bucket name \"{}\"", .name.escape_ascii())]
    BucketName {
        /// The name.
        name: Vec<u8>,
    },
    /// The function that receives the rows has failed.
    #[error(transparent)]
    Visit(Box<dyn Error + Send + Sync>),
    /// A row has an invalid key or value.
    #[error("malformed row {key:?} in bucket {bucket}")]
    Malformed {
        /// The bucket.
        bucket: &'static str,
        /// The key.
        key: String,
    },
}

impl CopyError {
    /// Creates the error for an invalid row.
    pub fn malformed(bucket: Bucket, key: &[u8]) -> Self {
        Self::Malformed { bucket: bucket.name(), key: String::from_utf8_lossy(key).into_owned() }
    }
}
