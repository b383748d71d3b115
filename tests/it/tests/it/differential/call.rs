//! Unary calls to one of the two servers.

use std::collections::BTreeMap;

use etcd_proto::etcdserverpb as pb;
use etcd_proto::etcdserverpb::auth_client::AuthClient;
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::lease_client::LeaseClient;
use etcd_proto::etcdserverpb::maintenance_client::MaintenanceClient;
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

/// The user that makes a call: a name, or one of the two values below.
pub(super) type Actor = &'static str;

/// Makes calls without a token.
pub(super) const NOBODY: Actor = "nobody";
/// Makes calls with an invalid token.
pub(super) const LIAR: Actor = "liar";

/// The result of a call: the response without ids, or the code and text of the error.
pub(super) type Outcome = Result<Reply, (Code, String)>;

/// One of the two servers, with the tokens of all users.
pub(super) struct Side {
    pub(super) url: String,
    pub(super) channel: Channel,
    tokens: BTreeMap<Actor, String>,
}

macro_rules! calls {
    ($($name:ident($request:ty) -> $response:ty, $client:ident.$method:ident;)*) => {
        /// A call.
        #[derive(Debug, Clone)]
        pub(super) enum Call {
            $($name($request),)*
            KeepAlive(pb::LeaseKeepAliveRequest),
        }

        /// The response.
        #[derive(Debug, Clone, PartialEq)]
        pub(super) enum Reply {
            $($name($response),)*
            KeepAlive(pb::LeaseKeepAliveResponse),
        }

        impl Side {
            pub(super) async fn call(&self, actor: Actor, call: &Call) -> Outcome {
                let response = match call {
                    $(Call::$name(request) => {
                        let response = $client::new(self.channel.clone())
                            .max_decoding_message_size(64 << 20)
                            .$method(self.request(actor, request.clone()))
                            .await;
                        response.map(|response| Reply::$name(response.into_inner()))
                    })*
                    Call::KeepAlive(request) => self.keep_alive(actor, *request).await.map(Reply::KeepAlive),
                };
                response.map(Reply::without_ids).map_err(rejection)
            }
        }

        impl Reply {
            fn header(&mut self) -> Option<&mut pb::ResponseHeader> {
                match self {
                    $(Self::$name(response) => response.header.as_mut(),)*
                    Self::KeepAlive(response) => response.header.as_mut(),
                }
            }
        }
    };
}

calls! {
    Range(pb::RangeRequest) -> pb::RangeResponse, KvClient.range;
    Put(pb::PutRequest) -> pb::PutResponse, KvClient.put;
    Delete(pb::DeleteRangeRequest) -> pb::DeleteRangeResponse, KvClient.delete_range;
    Txn(pb::TxnRequest) -> pb::TxnResponse, KvClient.txn;
    Compact(pb::CompactionRequest) -> pb::CompactionResponse, KvClient.compact;
    Grant(pb::LeaseGrantRequest) -> pb::LeaseGrantResponse, LeaseClient.lease_grant;
    Revoke(pb::LeaseRevokeRequest) -> pb::LeaseRevokeResponse, LeaseClient.lease_revoke;
    TimeToLive(pb::LeaseTimeToLiveRequest) -> pb::LeaseTimeToLiveResponse, LeaseClient.lease_time_to_live;
    Leases(pb::LeaseLeasesRequest) -> pb::LeaseLeasesResponse, LeaseClient.lease_leases;
    HashKv(pb::HashKvRequest) -> pb::HashKvResponse, MaintenanceClient.hash_kv;
    AuthEnable(pb::AuthEnableRequest) -> pb::AuthEnableResponse, AuthClient.auth_enable;
    AuthDisable(pb::AuthDisableRequest) -> pb::AuthDisableResponse, AuthClient.auth_disable;
    UserAdd(pb::AuthUserAddRequest) -> pb::AuthUserAddResponse, AuthClient.user_add;
    UserGet(pb::AuthUserGetRequest) -> pb::AuthUserGetResponse, AuthClient.user_get;
    UserList(pb::AuthUserListRequest) -> pb::AuthUserListResponse, AuthClient.user_list;
    UserDelete(pb::AuthUserDeleteRequest) -> pb::AuthUserDeleteResponse, AuthClient.user_delete;
    UserPassword(pb::AuthUserChangePasswordRequest) -> pb::AuthUserChangePasswordResponse,
        AuthClient.user_change_password;
    UserGrant(pb::AuthUserGrantRoleRequest) -> pb::AuthUserGrantRoleResponse, AuthClient.user_grant_role;
    UserRevoke(pb::AuthUserRevokeRoleRequest) -> pb::AuthUserRevokeRoleResponse, AuthClient.user_revoke_role;
    RoleAdd(pb::AuthRoleAddRequest) -> pb::AuthRoleAddResponse, AuthClient.role_add;
    RoleGet(pb::AuthRoleGetRequest) -> pb::AuthRoleGetResponse, AuthClient.role_get;
    RoleList(pb::AuthRoleListRequest) -> pb::AuthRoleListResponse, AuthClient.role_list;
    RoleDelete(pb::AuthRoleDeleteRequest) -> pb::AuthRoleDeleteResponse, AuthClient.role_delete;
    RoleGrant(pb::AuthRoleGrantPermissionRequest) -> pb::AuthRoleGrantPermissionResponse,
        AuthClient.role_grant_permission;
    RoleRevoke(pb::AuthRoleRevokePermissionRequest) -> pb::AuthRoleRevokePermissionResponse,
        AuthClient.role_revoke_permission;
}

impl Side {
    pub(super) async fn connect(url: String) -> Self {
        let channel = Channel::from_shared(url.clone()).unwrap().connect().await.unwrap();
        let tokens = BTreeMap::from([(LIAR, "AbCdEfGhIjKlMnOp.7".to_owned())]);
        Self { url, channel, tokens }
    }

    /// Returns a request with `message`, and with the token of `actor` if there is one.
    pub(super) fn request<T>(&self, actor: Actor, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.set_timeout(etcd_it::DEADLINE);
        if let Some(token) = self.tokens.get(actor) {
            request.metadata_mut().insert("token", MetadataValue::try_from(token).unwrap());
        }
        request
    }

    /// Logs in and stores the token.
    pub(super) async fn log_in(&mut self, actor: Actor, password: &str) -> Result<(), (Code, String)> {
        let request = pb::AuthenticateRequest { name: actor.to_owned(), password: password.to_owned() };
        let response = AuthClient::new(self.channel.clone()).authenticate(Request::new(request)).await;
        let token = response.map_err(rejection)?.into_inner().token;
        assert!(!token.is_empty(), "{} returned an empty token", self.url);
        self.tokens.insert(actor, token);
        Ok(())
    }

    async fn keep_alive(
        &self,
        actor: Actor,
        request: pb::LeaseKeepAliveRequest,
    ) -> Result<pb::LeaseKeepAliveResponse, Status> {
        let request = self.request(actor, tokio_stream::once(request));
        let mut responses =
            LeaseClient::new(self.channel.clone()).lease_keep_alive(request).await?.into_inner();
        responses.message().await?.ok_or_else(|| Status::ok("no response"))
    }
}

impl Reply {
    /// Returns the revision of the store in the response header.
    pub(super) fn revision(mut self) -> i64 {
        self.header().map_or(0, |header| header.revision)
    }

    /// Removes values that are different in two clusters, or that depend on the time.
    fn without_ids(mut self) -> Self {
        if let Some(header) = self.header() {
            *header = pb::ResponseHeader { revision: header.revision, ..pb::ResponseHeader::default() };
        }
        match &mut self {
            // The server has chosen this id.
            Self::Grant(response) if response.id > super::generate::LAST_LEASE => response.id = i64::MAX,
            Self::Leases(response) => {
                let chosen =
                    response.leases.iter_mut().filter(|lease| lease.id > super::generate::LAST_LEASE);
                chosen.for_each(|lease| lease.id = i64::MAX);
            }
            Self::TimeToLive(response) => {
                // All leases are longer than this.
                if (0..900).contains(&(response.granted_ttl - response.ttl)) {
                    response.ttl = response.granted_ttl;
                }
                response.keys.sort();
            }
            _ => {}
        }
        self
    }
}

fn rejection(status: Status) -> (Code, String) {
    (status.code(), status.message().to_owned())
}
