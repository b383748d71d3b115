//! Passwords, their hashes and tokens must not be in any log, error, metric or page.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use etcd_it::{Server, is_go_3_4, runtime};
use etcd_proto::etcdserverpb::{AuthUserAddRequest, AuthUserChangePasswordRequest};
use etcd_proto::prost::Message as _;
use etcd_testkit::Signal;
use serde_json::{Value, json};

use super::raw::Raw;
use crate::gateway::Curl;
use crate::single_member::SingleMember;

const KEYS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../crates/etcd-auth/testdata");

/// The hash of bob's password. The client sends the hash instead of the password.
const HASH: &str = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";

const BOB: &str = "U*U";
const ROOT: &str = "r00t-s3cret";
const ANN: &str = "ann-s3cret";
const NEW: &str = "new-s3cret";
/// The password in refused requests.
const WRONG: &str = "wrong-s3cret";

/// Flags with which the server logs every request.
const LOG_EVERYTHING: [&str; 3] =
    ["--log-level=debug", "--warning-apply-duration=1ns", "--warning-unary-request-duration=1ns"];

/// The secrets that must not be shown, and all observed texts.
struct SecretCheck {
    secrets: Vec<String>,
    shown: Vec<String>,
}

impl SecretCheck {
    fn new() -> Self {
        let hashes = ["$2a$", "$2b$", "$2y$", &HASH[7..]].map(str::to_owned);
        let encoded = STANDARD.encode(HASH);
        let secrets = hashes.into_iter().chain(["s3cret".to_owned(), encoded]).collect();
        Self { secrets, shown: Vec::new() }
    }

    /// Adds the part of a token that is different in each token.
    fn token(&mut self, token: &str) {
        let secret = match token.split('.').collect::<Vec<_>>()[..] {
            [_, _, signature] => signature,
            [random, _] => random,
            _ => token,
        };
        assert!(secret.len() >= 16, "no token: {token}");
        self.secrets.extend([token, secret].map(str::to_owned));
    }

    fn assert_no_secret(&self) {
        for (place, text) in self.shown.iter().enumerate() {
            for secret in &self.secrets {
                let line = text.lines().find(|line| line.contains(secret.as_str()));
                assert!(line.is_none(), "text {place} shows {secret:?}: {line:?}");
            }
        }
    }
}

/// Sends a request to the gateway, checks that it succeeds, and returns the response.
fn post(curl: &Curl, check: &mut SecretCheck, path: &str, body: &Value) -> Value {
    let (status, response) = curl.post(path, &body.to_string());
    assert_eq!(status, 200, "{path}: {response}");
    if path != "/v3/auth/authenticate" {
        check.shown.push(response.clone());
    }
    serde_json::from_str(&response).unwrap()
}

fn refused(curl: &Curl, check: &mut SecretCheck, path: &str, body: &str) {
    let (status, response) = curl.post(path, body);
    assert!(status >= 400, "{path} {body}: {response}");
    check.shown.push(response);
}

fn make_users(curl: &Curl, url: &str, check: &mut SecretCheck) {
    post(curl, check, "/v3/auth/user/add", &json!({"name": "root", "password": ROOT}));
    post(curl, check, "/v3/auth/user/add", &json!({"name": "ann", "password": ANN}));
    post(curl, check, "/v3/auth/user/grant", &json!({"user": "root", "role": "root"}));
    post(curl, check, "/v3/auth/role/add", &json!({"name": "r"}));
    post(curl, check, "/v3/auth/user/grant", &json!({"user": "ann", "role": "r"}));
    // Over gRPC, with a hash. etcd 3.4 does not accept hashes.
    let hashed_password = STANDARD.encode(HASH);
    let add = AuthUserAddRequest { name: "bob".to_owned(), hashed_password, ..Default::default() };
    let change = AuthUserChangePasswordRequest {
        name: "bob".to_owned(),
        hashed_password: STANDARD.encode(HASH),
        ..Default::default()
    };
    let again =
        AuthUserAddRequest { name: "ann".to_owned(), password: WRONG.to_owned(), ..Default::default() };
    runtime().block_on(async {
        let raw = Raw::connect(url).await;
        raw.call("/etcdserverpb.Auth/UserAdd", add.encode_to_vec().into()).await.unwrap();
        raw.call("/etcdserverpb.Auth/UserChangePassword", change.encode_to_vec().into()).await.unwrap();
        let exists = raw.call("/etcdserverpb.Auth/UserAdd", again.encode_to_vec().into()).await.unwrap_err();
        check.shown.push(format!("{exists:?}"));
        // Cut in the middle of the password.
        let cut = again.encode_to_vec()[..12].to_vec();
        let broken = raw.call("/etcdserverpb.Auth/UserAdd", cut.into()).await.unwrap_err();
        check.shown.push(format!("{broken:?}"));
    });
    for body in [
        json!({"name": "ann", "password": WRONG}).to_string(),
        json!({"name": "", "password": WRONG}).to_string(),
        json!({"name": "x", "password": [WRONG]}).to_string(),
        json!({"name": "x", "password": WRONG, "hashedPassword": 7}).to_string(),
        format!("{{\"name\":\"x\",\"password\":\"{WRONG}"),
        format!("{{\"name\":\"x\",\"password\":{WRONG}}}"),
        format!("\"{WRONG}\""),
    ] {
        refused(curl, check, "/v3/auth/user/add", &body);
    }
    let hash = json!({"name": "eve", "hashedPassword": HASH});
    refused(curl, check, "/v3/auth/user/changepw", &hash.to_string());
    post(curl, check, "/v3/auth/enable", &json!({}));
}

/// Logs in over gRPC and HTTP, uses the tokens, and uses invalid tokens.
fn use_tokens(curl: &Curl, url: &str, check: &mut SecretCheck, password: &str) {
    let login = json!({"name": "ann", "password": password});
    let token = post(curl, check, "/v3/auth/authenticate", &login)["token"].as_str().unwrap().to_owned();
    check.token(&token);
    for name in ["ann", "nobody", "bob"] {
        let wrong = json!({"name": name, "password": WRONG}).to_string();
        refused(curl, check, "/v3/auth/authenticate", &wrong);
    }
    for header in [format!("Authorization: {token}"), format!("Authorization: x{token}x")] {
        let arguments = ["-X", "POST", "--data-binary", "@-", "--header", &header];
        let (status, response) = curl.run(&arguments, "/v3/kv/range", "{\"key\":\"YQ==\"}");
        assert!(status >= 400, "ann has no permission: {response}");
        check.shown.push(response);
    }
    runtime().block_on(async {
        let raw = Raw::connect(url).await;
        let own = raw.log_in("ann", password).await.unwrap();
        check.token(&own);
        check.token(&raw.log_in("bob", BOB).await.unwrap());
        let root = raw.log_in("root", ROOT).await.unwrap();
        check.token(&root);
        raw.clone().with_token(&root).get("a", false).await.unwrap();
        for token in [own.clone(), format!("{own}x"), own[1..].to_owned(), format!("Bearer {own}")] {
            let denied = raw.clone().with_token(&token).get("a", false).await.unwrap_err();
            check.shown.push(denied.message().to_owned());
        }
        for (path, name) in [("UserGet", "ann"), ("UserGet", "bob"), ("UserList", "")] {
            let request = etcd_proto::etcdserverpb::AuthUserGetRequest { name: name.to_owned() };
            let request = if name.is_empty() { Vec::new() } else { request.encode_to_vec() };
            let path = format!("/etcdserverpb.Auth/{path}");
            let response = raw.clone().with_token(&root).call(&path, request.into()).await.unwrap().unwrap();
            check.shown.push(String::from_utf8_lossy(&response).into_owned());
        }
    });
}

fn change_password(curl: &Curl, url: &str, check: &mut SecretCheck) {
    let change = AuthUserChangePasswordRequest {
        name: "ann".to_owned(),
        password: NEW.to_owned(),
        ..Default::default()
    };
    let error = runtime().block_on(async {
        let raw = Raw::connect(url).await;
        let change = bytes::Bytes::from(change.encode_to_vec());
        let path = "/etcdserverpb.Auth/UserChangePassword";
        let nobody = raw.call(path, change.clone()).await.unwrap_err();
        let root = raw.log_in("root", ROOT).await.unwrap();
        raw.with_token(&root).call(path, change).await.unwrap();
        nobody.message().to_owned()
    });
    check.shown.push(error);
    refused(curl, check, "/v3/auth/authenticate", &json!({"name": "ann", "password": ANN}).to_string());
}

fn request_pages(curl: &Curl, check: &mut SecretCheck) {
    for path in ["/metrics", "/debug/vars", "/health", "/readyz?verbose", "/livez?verbose", "/version"] {
        let (status, page) = curl.run(&[], path, "");
        assert_eq!(status, 200, "{path}");
        check.shown.push(page);
    }
}

/// Stops the member with SIGTERM, and adds its output to the check.
fn end(server: Server, check: &mut SecretCheck) -> String {
    server.signal(Signal::TERM);
    let ended = server.wait();
    let said = ended.stdout + &ended.stderr;
    check.shown.push(said.clone());
    said
}

fn assert_nothing_secret_is_shown(tokens: &str) {
    if is_go_3_4() {
        eprintln!("NOT TESTED: 3.4 accepts no hashes, and has other flags");
        return;
    }
    let lone = SingleMember::new();
    let url = lone.spec.client_url();
    let Some(curl) = Curl::new(url.clone()) else { return };
    let flags: Vec<&str> = [tokens].into_iter().chain(LOG_EVERYTHING).collect();
    let mut check = SecretCheck::new();

    let server = lone.start_with(&flags);
    make_users(&curl, &url, &mut check);
    use_tokens(&curl, &url, &mut check, ANN);
    request_pages(&curl, &mut check);
    let log = end(server, &mut check);
    for said in ["added a user", "apply request took too long", "/etcdserverpb.Auth/UserAdd"] {
        assert!(
            log.contains(said),
            "the log does not contain {said}, so this test would not find a secret\n{log}"
        );
    }

    // After the restart, the member reads the users and its log again.
    let server = lone.start_with(&flags);
    change_password(&curl, &url, &mut check);
    use_tokens(&curl, &url, &mut check, NEW);
    request_pages(&curl, &mut check);
    end(server, &mut check);
    check.assert_no_secret();
}

#[test]
fn nothing_secret_is_shown_with_simple_tokens() {
    assert_nothing_secret_is_shown("--auth-token=simple");
}

#[test]
fn nothing_secret_is_shown_with_signed_tokens() {
    assert_nothing_secret_is_shown(&format!(
        "--auth-token=jwt,sign-method=RS256,priv-key={KEYS}/rsa-pkcs1.pem,pub-key={KEYS}/rsa-pub.pem,ttl=10m"
    ));
}
