//! Users, roles and permissions, through every member.

mod ctl;
mod endure;
mod leases;
mod matrix;
pub(crate) mod raw;
mod revoked;
mod secrets;
mod tokens;

use std::time::Duration;

use etcd_client::{Client, ConnectOptions, Error, Permission, PermissionType, UserAddOptions};
use tonic::Code;

/// Passwords, which must not be in any log.
pub(crate) const ROOT_PASSWORD: &str = "r00t-s3cret";
pub(crate) const ANN_PASSWORD: &str = "ann-s3cret";

/// Connects a client that logs in.
pub(crate) async fn connect_as(url: &str, user: &str, password: &str) -> Result<Client, Error> {
    let options = ConnectOptions::new().with_timeout(etcd_it::DEADLINE).with_user(user, password);
    Client::connect([url], Some(options)).await
}

/// Creates root, and ann, who may read and write below `ann/` and read below `all/`. Enables authentication.
pub(crate) async fn set_up(url: &str) {
    let mut client = crate::load::connect(url).await;
    client.user_add("root", ROOT_PASSWORD, None).await.unwrap();
    client.user_grant_role("root", "root").await.unwrap();
    client.user_add("ann", ANN_PASSWORD, Some(UserAddOptions::new())).await.unwrap();
    client.role_add("letters").await.unwrap();
    for (kind, prefix) in [(PermissionType::Readwrite, "ann/"), (PermissionType::Read, "all/")] {
        let permission = Permission::new(kind, prefix).with_prefix();
        client.role_grant_permission("letters", permission).await.unwrap();
    }
    client.user_grant_role("ann", "letters").await.unwrap();
    for key in ["ann/1", "all/1", "root/1"] {
        client.put(key, "x", None).await.unwrap();
    }
    client.auth_enable().await.unwrap();
}

/// Waits until all tokens have expired that were not used since this call. They must have a TTL of a few
/// seconds.
pub(crate) async fn wait_for_token_expiry(raw: &raw::Raw) {
    // Each use renews a token, so each check needs another one.
    let mut tokens = Vec::new();
    for _ in 0..40 {
        tokens.push(raw.log_in("ann", ANN_PASSWORD).await.unwrap());
    }
    loop {
        // Long pauses, because the number of tokens is limited.
        tokio::time::sleep(Duration::from_millis(500)).await; // between two looks
        let token = tokens.pop().expect("one of them has expired before");
        if let Err(status) = raw.clone().with_token(&token).get("ann/1", true).await {
            assert_eq!(status.code(), Code::Unauthenticated, "{status}");
            return;
        }
    }
}

/// Returns the code and the text of a refused call.
pub(crate) fn rejection<T: std::fmt::Debug>(outcome: Result<T, Error>) -> (Code, String) {
    match outcome {
        Err(Error::GRpcStatus(status)) => (status.code(), status.message().to_owned()),
        other => panic!("not a gRPC status: {other:?}"),
    }
}

pub(crate) fn denied() -> (Code, String) {
    (Code::PermissionDenied, "etcdserver: permission denied".to_owned())
}
