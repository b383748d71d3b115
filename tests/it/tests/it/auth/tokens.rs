//! Tokens of both types are valid on every member, for a limited time.

use etcd_it::{cluster, is_go_3_4, runtime, start};
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{AuthStatusResponse, WatchCreateRequest, WatchRequest, WatchResponse};
use etcd_proto::prost::Message as _;
use tonic::Code;

use super::raw::Raw;
use super::{ANN_PASSWORD, connect_as, denied, rejection, set_up, wait_for_token_expiry};
use crate::single_member::SingleMember;

const KEYS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../crates/etcd-auth/testdata");

#[test]
fn a_token_is_valid_on_every_member_at_once() {
    let cluster = start(cluster(3));
    let urls = cluster.client_urls();
    runtime().block_on(async {
        set_up(&urls[0]).await;
        for round in 0..10 {
            let token = Raw::connect(&urls[round % 3]).await.log_in("ann", ANN_PASSWORD).await.unwrap();
            assert_eq!(token.split_once('.').map(|(letters, _)| letters.len()), Some(16), "{token}");
            // A member that has not applied the login yet must not reject the token.
            let other = Raw::connect(&urls[(round + 1) % 3]).await.with_token(&token);
            other.get("ann/1", true).await.unwrap();
            other.get("ann/1", false).await.unwrap();
        }
    });
}

/// Creates the users at a member, and logs in as ann.
async fn set_up_and_log_in(url: &str) -> (Raw, String) {
    set_up(url).await;
    let raw = Raw::connect(url).await;
    let token = raw.log_in("ann", ANN_PASSWORD).await.unwrap();
    (raw, token)
}

#[test]
fn tokens_are_accepted_in_both_headers_and_invalid_ones_are_refused() {
    let cluster = start(cluster(1));
    let url = cluster.client_urls().remove(0);
    runtime().block_on(async {
        let (raw, token) = set_up_and_log_in(&url).await;
        raw.clone().with("authorization", &token).get("ann/1", false).await.unwrap();
        raw.clone().with("authorization", &format!("Bearer {token}")).get("ann/1", false).await.unwrap();
        raw.clone().with("authorization", "x").with_token(&token).get("ann/1", false).await.unwrap();
        let far = format!("{}.9999999", token.split_once('.').unwrap().0);
        let upper = token.to_uppercase();
        for wrong in ["", "x", "x.1", &far, &upper, "Bearer x"] {
            let refused = raw.clone().with_token(wrong).get("ann/1", false).await.unwrap_err();
            assert_eq!(refused.code(), Code::Unauthenticated, "{wrong:?}");
            assert_eq!(refused.message(), "etcdserver: invalid auth token", "{wrong:?}");
        }
    });
}

#[test]
fn a_refused_watch_returns_the_status_code() {
    let cluster = start(cluster(1));
    let url = cluster.client_urls().remove(0);
    runtime().block_on(async {
        let (raw, token) = set_up_and_log_in(&url).await;
        let create = WatchCreateRequest { key: "root/1".into(), ..Default::default() };
        let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
        let request = bytes::Bytes::from(request.encode_to_vec());
        for (caller, reason) in [
            (raw.clone(), "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"),
            (
                raw.clone().with_token("x.1"),
                "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
            ),
            (
                raw.clone().with_token(&token),
                "rpc error: code = PermissionDenied desc = etcdserver: permission denied",
            ),
        ] {
            let response = caller.call("/etcdserverpb.Watch/Watch", request.clone()).await.unwrap().unwrap();
            let response = WatchResponse::decode(response).unwrap();
            assert_eq!((response.created, response.canceled, response.watch_id), (true, true, -1));
            assert_eq!(response.cancel_reason, reason);
        }
    });
}

#[test]
fn an_invalid_token_is_refused_even_if_none_is_needed() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: 3.4 has no AuthStatus");
        return;
    }
    let cluster = start(cluster(1));
    let url = cluster.client_urls().remove(0);
    runtime().block_on(async {
        let raw = Raw::connect(&url).await;
        let status = |raw: Raw| async move {
            let response = raw.call("/etcdserverpb.Auth/AuthStatus", bytes::Bytes::new()).await?;
            Ok::<_, tonic::Status>(AuthStatusResponse::decode(response.unwrap()).unwrap().enabled)
        };
        // Tokens are not checked while authentication is off.
        assert!(!status(raw.clone().with_token("x.1")).await.unwrap());
        set_up(&url).await;
        assert!(status(raw.clone()).await.unwrap());
        let token = raw.log_in("ann", ANN_PASSWORD).await.unwrap();
        assert!(status(raw.clone().with_token(&token)).await.unwrap());
        let refused = status(raw.with_token("x.1")).await.unwrap_err();
        assert_eq!(
            (refused.code(), refused.message()),
            (Code::Unauthenticated, "etcdserver: invalid auth token")
        );
    });
}

#[test]
fn an_unused_token_expires() {
    let cluster = start(cluster(1).argument("--auth-token-ttl=2"));
    let url = cluster.client_urls().remove(0);
    runtime().block_on(async {
        set_up(&url).await;
        wait_for_token_expiry(&Raw::connect(&url).await).await;
    });
}

#[test]
fn a_changed_password_or_a_deleted_user_invalidates_tokens() {
    let cluster = start(cluster(1));
    let url = cluster.client_urls().remove(0);
    runtime().block_on(async {
        set_up(&url).await;
        let mut root = connect_as(&url, "root", super::ROOT_PASSWORD).await.unwrap();
        let raw = Raw::connect(&url).await;
        let token = raw.log_in("ann", ANN_PASSWORD).await.unwrap();
        root.user_change_password("ann", "other").await.unwrap();
        let refused = raw.clone().with_token(&token).get("ann/1", false).await.unwrap_err();
        assert_eq!(refused.code(), Code::Unauthenticated);
        let token = raw.log_in("ann", "other").await.unwrap();
        root.user_delete("ann").await.unwrap();
        let refused = raw.clone().with_token(&token).get("ann/1", false).await.unwrap_err();
        assert_eq!(refused.code(), Code::Unauthenticated);
        let refused = raw.log_in("ann", "other").await.unwrap_err();
        assert_eq!(refused.message(), "etcdserver: authentication failed, invalid user ID or password");
    });
}

#[test]
fn signed_tokens_survive_a_restart() {
    for (method, private, public) in [
        ("RS256", "rsa-pkcs1.pem", "rsa-pub.pem"),
        ("PS512", "rsa-pkcs8.pem", "rsa-pub.pem"),
        ("ES256", "p256-sec1.pem", "p256-pub.pem"),
        ("ES512", "p521-sec1.pem", "p521-pub.pem"),
        ("EdDSA", "ed25519.pem", "ed25519-pub.pem"),
    ] {
        if is_go_3_4() && method == "EdDSA" {
            continue;
        }
        let lone = SingleMember::new();
        let flag = format!(
            "--auth-token=jwt,sign-method={method},priv-key={KEYS}/{private},pub-key={KEYS}/{public},ttl=10m"
        );
        let server = lone.start_with(&[&flag]);
        let url = lone.spec.client_url();
        let token = runtime().block_on(async {
            let (raw, token) = set_up_and_log_in(&url).await;
            assert_eq!(token.split('.').count(), 3, "{token}");
            raw.clone().with_token(&token).get("ann/1", false).await.unwrap();
            let refused = raw.with_token(&format!("{token}x")).get("ann/1", false).await.unwrap_err();
            assert_eq!(refused.code(), Code::Unauthenticated);
            let mut ann = connect_as(&url, "ann", ANN_PASSWORD).await.unwrap();
            assert_eq!(rejection(ann.put("root/1", "y", None).await), denied());
            token
        });
        drop(server);
        let _server = lone.start_with(&[&flag]);
        runtime().block_on(async {
            let raw = Raw::connect(&url).await.with_token(&token);
            raw.get("ann/1", false).await.unwrap();
            // The token contains the auth revision for which it was created.
            let mut root = connect_as(&url, "root", super::ROOT_PASSWORD).await.unwrap();
            root.role_add("more").await.unwrap();
            let refused = raw.get("ann/1", false).await.unwrap_err();
            assert_eq!(
                (refused.code(), refused.message()),
                (Code::InvalidArgument, "etcdserver: revision of auth store is old")
            );
        });
    }
}

#[test]
fn invalid_token_flags_prevent_the_start() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: texts that 3.4 does not have");
        return;
    }
    for (flag, said) in [
        ("--auth-token=nonsense", "etcd: --auth-token: unknown token type \"nonsense\""),
        ("--auth-token=jwt", "etcd: --auth-token: sign-method \"\" is not known"),
        ("--auth-token=jwt,sign-method=RS256", "etcd: --auth-token: missing key data"),
        (
            "--auth-token=jwt,sign-method=RS256,pub-key=/none",
            "etcd: --auth-token: cannot read /none: No such file",
        ),
    ] {
        let lone = SingleMember::new();
        let ended = etcd_it::Server::start(&lone.scratch, lone.with(&[flag])).wait();
        assert_eq!(ended.code, Some(1), "{ended:?}");
        assert!(ended.stderr.lines().any(|line| line.starts_with(said)), "{flag}: {}", ended.stderr);
    }
}

/// etcd 3.7.1 starts with an empty `--auth-token`. Source: its `server/auth/nop.go`.
#[test]
fn without_a_type_of_tokens_no_password_is_accepted() {
    let lone = SingleMember::new();
    let _server = lone.start_with(&["--auth-token="]);
    runtime().block_on(async {
        let url = lone.spec.client_url();
        set_up(&url).await;
        let (code, text) = rejection(connect_as(&url, "ann", ANN_PASSWORD).await.map(drop));
        assert!(code == Code::InvalidArgument && text.contains("authentication failed"), "{text}");
    });
}
