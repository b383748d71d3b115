//! A gRPC call, with its caller and the shared parts of the API.

use std::ops::Deref;
use std::sync::Arc;

use etcd_http::{Remote, User};
use etcd_proto::etcdserverpb::ResponseHeader;
use futures_util::future::BoxFuture;
use http::{Extensions, HeaderMap};

use super::{Shared, leader_is_lost, requires_leader};
use crate::limits::{LimitedStreamReader, OpenStream, Owner, RequestReservation, Reserve, SMALL, Slot};
use crate::replica::ExclusivePermit;
use crate::rpc::Rpc;
use crate::{Access, Caller, Credentials, Deferred, Error, Replica, Reply};

/// A gRPC call from a connection, the JSON gateway or this process. Cloning it is cheap.
#[derive(Clone)]
pub(crate) struct Call {
    shared: Arc<Shared>,
    pub(crate) rpc: Rpc,
    pub(crate) caller: Caller,
    pub(crate) remote: Remote,
    /// Whether the client has set the metadata `hasleader`. Streams and waiting calls then end if there is no leader.
    pub(crate) needs_leader: bool,
}

impl Deref for Call {
    type Target = Shared;

    fn deref(&self) -> &Shared {
        &self.shared
    }
}

impl Call {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        rpc: Rpc,
        headers: &HeaderMap,
        extensions: &Extensions,
        remote: Remote,
    ) -> Self {
        let caller = Credentials::of(headers, extensions).into();
        Self { shared: Arc::clone(shared), rpc, caller, remote, needs_leader: requires_leader(headers) }
    }

    /// Returns the call for a long operation, during which the user's token may expire.
    ///
    /// # Errors
    /// The errors of [`crate::AuthService::for_stream`].
    pub(crate) async fn for_stream(&self) -> Result<Self, Error> {
        Ok(Self { caller: self.replica.for_stream(&self.caller).await?, ..self.clone() })
    }

    /// Waits until the server must end a long call. Returns the reason.
    pub(crate) async fn ended(&self) -> Error {
        tokio::select! {
            () = self.closing.cancelled() => Error::Stopped,
            () = leader_is_lost(self), if self.needs_leader => Error::NoLeader,
        }
    }

    /// Returns the owner of the call. Limits are shared by owner. If authentication is enabled, all clients without a
    /// user count as one.
    pub(crate) fn owner(&self) -> Owner {
        let connection = match self.remote {
            Remote::Tcp(address) => Some(address),
            Remote::Unix => None,
        };
        Owner {
            user: match self.replica.user(&self.caller) {
                Some(name) => User::Named(name),
                None if self.replica.auth_enabled() => None.into(),
                None => self.remote.ip().into(),
            },
            connection,
        }
    }

    /// Waits for a response that is known to be small. If it takes long to create, it needs a slot, and ends when the
    /// returned future is dropped.
    ///
    /// # Errors
    /// The errors of the request, and `TooManyRequests` if there is no free slot in time.
    pub(crate) async fn complete<T: Send + 'static>(
        &self,
        response: impl Future<Output = Result<Reply<T>, Error>>,
    ) -> Result<T, Error> {
        match response.await? {
            Reply::Ready(response) => Ok(response),
            // Boxed, because it is rare.
            Reply::Deferred(deferred) => Box::pin(self.create(deferred)).await,
        }
    }

    async fn create<T: Send + 'static>(&self, deferred: Deferred<T>) -> Result<T, Error> {
        let (permit, slot) = match self.reserve_deferred(deferred.is_exclusive()).await {
            Err(error) if deferred.has_changed() => return Err(error.after_a_change()),
            taken => taken?,
        };
        let _ends_with_the_call = slot.ended().clone().drop_guard();
        let create = move || deferred.make(&|| !slot.ended().is_cancelled(), permit);
        tokio::task::spawn_blocking(create).await.map_err(|_| Error::Stopped)?
    }

    /// Waits until a [`Deferred`] response can be created: for the exclusive permit if it needs it, and for a slot.
    ///
    /// # Errors
    /// `TooManyRequests` if this takes too long.
    pub(crate) async fn reserve_deferred(
        &self,
        is_exclusive: bool,
    ) -> Result<(Option<ExclusivePermit>, Slot), Error> {
        // The permit comes first, because waiting for it may take long.
        let permit = match is_exclusive {
            true => Some(ExclusivePermit::new(self.limits.exclusive.take(self.owner()).await?)),
            false => None,
        };
        Ok((permit, self.limits.large_responses.take(self.owner()).await?))
    }

    /// Starts to count an open stream.
    ///
    /// # Errors
    /// The errors of [`OpenStream::new`].
    pub(crate) fn open_stream(&self) -> Result<OpenStream, Error> {
        OpenStream::new(&self.limits.open_streams, self.owner().user)
    }

    /// Returns a reader for the request stream of this call.
    pub(crate) fn stream_reader(&self) -> LimitedStreamReader {
        LimitedStreamReader::new(self.clone())
    }

    /// Returns the parts that all calls share.
    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// Fills a response header. The revision is only set if the replica has not set it.
    pub(crate) fn fill(&self, header: &mut Option<ResponseHeader>) {
        fill(&*self.replica, header);
    }

    /// Returns a complete response header with this revision.
    pub(crate) fn header(&self, revision: i64) -> ResponseHeader {
        let mut header = Some(ResponseHeader { revision, ..ResponseHeader::default() });
        self.fill(&mut header);
        header.unwrap_or_default()
    }

    /// Fills the header of a response now, or when it is created.
    pub(crate) fn fill_response<M: Send + 'static>(
        &self,
        response: Reply<M>,
        header: fn(&mut M) -> &mut Option<ResponseHeader>,
    ) -> Reply<M> {
        match response {
            Reply::Ready(mut message) => {
                self.fill(header(&mut message));
                Reply::Ready(message)
            }
            deferred @ Reply::Deferred(_) => {
                let replica = Arc::clone(&self.replica);
                deferred.map(move |mut message| {
                    fill(&*replica, header(&mut message));
                    message
                })
            }
        }
    }
}

impl Reserve for Call {
    fn reserve_small(&self) -> RequestReservation {
        RequestReservation::new(&self.limits.unfinished_requests, self.remote, 1)
    }

    fn reserve_large(&self) -> BoxFuture<'_, Result<RequestReservation, Error>> {
        Box::pin(async {
            self.replica.authorize(&self.caller, Access::User).await?;
            Ok(RequestReservation::new(&self.limits.large_requests, self.remote, SMALL))
        })
    }
}

fn fill(replica: &dyn Replica, header: &mut Option<ResponseHeader>) {
    let member_view = replica.member_view();
    let header = header.get_or_insert_default();
    header.cluster_id = member_view.cluster_id.get();
    header.member_id = member_view.member_id.get();
    header.raft_term = member_view.term;
    if header.revision == 0 {
        header.revision = member_view.revision;
    }
}
