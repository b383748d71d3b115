//! etcd's peer protocol: sends Raft messages between the members of a cluster. Compatible with Go etcd 3.4 to
//! 3.7.
//!
//! Each pair of members has two streams in each direction. While a stream is not open, messages are sent as
//! separate requests. This crate also transfers databases, probes peers, and answers `/members` and
//! `/version`. It rejects requests from other clusters and timelines, from removed members and from incompatible
//! versions.
//!
//! It does not know Raft's rules, does not decide who is a member, and stores nothing. This is the task of
//! the [`Node`].
//!
//! # Invariants
//! - [`Transport::send`] never blocks. If a queue is full, the message is dropped and reported. Raft repeats
//!   important messages.
//! - Messages on the same stream arrive in order, or the stream is closed. Lost messages are reported.
//! - If the node has a [`Gate`], no message is exchanged with a peer before it has passed.
//! - If several messages are waiting when a stream wakes up, they are written at once.
//! - All queues, bodies, headers and waiting times are limited, see [`Options`] and [`port_options`].
//! - Invalid data from outside leads to an error response or a closed connection, never to a panic.
//!
//! # Usage
//! Create a [`Transport`] on a tokio runtime. Serve its [`Transport::router`] on each peer listener
//! (`etcd_http::serve` with [`port_options`]). Add the members with [`Transport::add_peer`], and send
//! messages with [`Transport::send`]. Received messages are passed to [`Node::receive`] in batches. The
//! methods of [`Node`] may call the transport.
//!
//! [`Transport::stop`] closes the streams. Call it before the listener drains, or at the same time.
//!
//! Requests about leases, which only the leader can respond, are sent with [`Transport::lease_client`]. The
//! [`LeaseNode`] of [`lease_routes`] handles them.
//!
//! A process that is not a member yet uses [`PeerClient`] to ask members about their cluster.
//! [`AutopilotClient`] and [`autopilot_routes`] carry the requests of `etcd-autopilot`, which Go's etcd does not have.
//! Neither does it have those of a repair: [`PeerClient::request_database`], [`donor_routes`] and
//! [`Transport::repair_router`].
//!
//! # Encoding a stream
//! ```
//! use etcd_membership::MemberId;
//! use etcd_proto::raftpb::Message;
//! use etcd_transport::{Decoder, Encoder, StreamKind};
//!
//! let message = Message { to: 2, from: 1, term: 7, ..Message::default() };
//! let mut encoder = Encoder::new(StreamKind::Message);
//! encoder.encode(&message);
//!
//! let mut decoder = Decoder::new(StreamKind::Message, MemberId::new(2), MemberId::new(1), 1 << 20);
//! let mut messages = Vec::new();
//! while let Some(chunk) = encoder.next_chunk() {
//!     decoder.feed(&chunk, &mut messages)?;
//! }
//! assert_eq!(messages, [message]);
//! # Ok::<(), etcd_transport::DecodeError>(())
//! ```

mod identity;
mod node;
mod options;
mod transport;

mod codec;
mod peer;

mod autopilot;
mod background;
mod blocking;
mod client;
mod exchange;
mod gate;
mod handlers;
mod hash_kv;
mod leases;
mod metrics;
mod net;
mod pace;
mod port;
mod promote;
mod rate;
mod repair;
mod same_cluster;
mod shared;
mod timeline;
mod traffic;
mod url;
mod version;

pub use autopilot::{AutopilotClient, AutopilotNode, autopilot_routes};
pub use client::{FetchError, PeerClient, Versions};
pub use codec::{DecodeError, Decoder, Encoder, StreamKind};
pub use gate::{Gate, PROCESS_PATH};
pub use hash_kv::{HASH_KV_PATH, HashKvError, HashKvHeader, HashKvReply, PeerHashKvRequest};
pub use identity::Identity;
pub use leases::{LeaderLeaseError, LeaseClient, LeaseNode, LeaseRequestError, lease_routes};
pub use node::{Node, ReceiveError, SnapshotFormat, SnapshotSource};
pub use options::Options;
pub use peer::{PeerFailure, PeerStatus};
pub use port::port_options;
pub use promote::{PROMOTE_PATH, PromoteError};
pub use repair::{DonorNode, donor_routes};
pub use same_cluster::only_for_cluster;
pub use timeline::TIMELINE_PATH;
pub use traffic::{Appends, SendStats};
pub use transport::Transport;
pub use url::UrlError;
