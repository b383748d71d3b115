//! The API for clients: etcd's v3 gRPC services, health, version and metrics, on one port.
//!
//! [`Api`] handles requests with a [`Replica`]. It validates each request, and checks the rules for all calls
//! (learner, leader, client version, size, deadline). Then it calls the replica, fills the response header, and
//! converts an [`Error`] into the code and text that clients expect. `etcd_http::serve` accepts the connections. gRPC
//! (HTTP/2) and HTTP/1.1 use the same listener.
//!
//! This crate contains no state machine and no Raft. The replica executes the requests.
//!
//! Invariants:
//! - The replica only receives valid requests.
//! - The table of calls contains the permission for each call. It is checked before the call, or by the replica.
//! - All data from clients is limited: bodies, label values and times.
//! - Values of keys, passwords and tokens are never logged.
//!
//! To use it, implement [`Replica`] and call [`Api::new`] and [`Api::into_service`]; see `examples/one_port.rs`. The
//! validation rules can be used separately:
//!
//! ```
//! use etcd_api::{Error, validate};
//! use etcd_proto::etcdserverpb::RangeRequest;
//!
//! let refused = validate::range(&RangeRequest::default());
//! assert_eq!(refused, Err(Error::EmptyKey));
//! assert_eq!(Error::EmptyKey.to_string(), "etcdserver: key is not provided");
//! ```

// A module only imports those of earlier groups.
mod body;
mod error;
mod options;
mod trace;

mod limits;
pub mod validate;

mod replica;

mod rpc;

pub mod metrics;

mod grpc;

mod http;
mod services;

mod gateway;

#[doc(hidden)]
pub mod fuzz;
mod router;

pub use crate::http::{WaitingApi, WaitingMember};
pub use error::Error;
pub use options::Options;
pub use replica::{
    Access, AccountChange, AuthService, Caller, CancelCheck, CommonName, Credentials, Deferred, Delay,
    ExclusivePermit, KeyspaceHash, Maintenance, MemberView, MembersError, Membership, RangeCursor,
    RangePosition, RangeTail, Replica, ReplicaStatus, Reply, RequestTimings, SnapshotSource, Wait,
};
pub use router::{Api, ServiceSet};
pub use services::WatchStream;
pub use trace::{Span, Tracer};
