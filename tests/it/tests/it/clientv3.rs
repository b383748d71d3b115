//! The client library `etcd-clientv3` with real members.

use std::time::Duration;

use etcd_clientv3::etcdserverpb::{
    AuthUserChangePasswordRequest, CompactionRequest, LeaseRevokeRequest, LeaseTimeToLiveRequest, PutRequest,
    StatusRequest, WatchCreateRequest,
};
use etcd_clientv3::{
    CallError, Client, Code, KeepAlive, Pair, Session, Settings, Tls, TlsOptions, User, Watch, calls,
};
use etcd_it::{Ctl, DEADLINE, TestCluster, cluster, runtime, start};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::ReadHalf;
use tokio::time::{Instant, sleep, timeout};

use crate::tls::material::{self, certificates, secure_member};

/// Returns settings whose time limits a busy machine does not reach.
fn settings(endpoints: impl IntoIterator<Item = impl Into<String>>) -> Settings {
    let defaults = Settings::new(endpoints);
    Settings { dial_timeout: DEADLINE, login_timeout: DEADLINE, request_timeout: DEADLINE, ..defaults }
}

/// Connects to the member `first`. The client also knows the others.
async fn connect_to(cluster: &TestCluster, first: usize) -> Client {
    let mut urls = cluster.client_urls();
    urls.swap(0, first);
    let client = Client::connect(settings(&urls[..1])).await.unwrap();
    client.set_endpoints(&urls);
    client
}

async fn in_time<T>(future: impl Future<Output = T>) -> T {
    timeout(DEADLINE, Box::pin(future)).await.expect("the deadline is over")
}

async fn member_id(client: &Client) -> Result<u64, CallError> {
    Ok(client.call(&calls::STATUS, StatusRequest {}).await?.header.unwrap().member_id)
}

/// Writes until a write is confirmed. Returns its revision.
async fn put(client: &Client, key: &'static str) -> i64 {
    in_time(async {
        loop {
            match client.put(key, "").await {
                Ok(revision) => return revision,
                Err(error) => assert!(error.is_transient(), "{error:?}"),
            }
            sleep(Duration::from_millis(20)).await; // between two looks
        }
    })
    .await
}

/// Adds the revisions of the events up to `last`.
async fn read_until(watch: &mut Watch, last: i64, seen: &mut Vec<i64>) {
    while seen.last() < Some(&last) {
        let events = in_time(watch.next()).await.unwrap().events;
        seen.extend(events.into_iter().map(|event| event.kv.unwrap().mod_revision));
    }
}

async fn wait_for_keys(client: &Client, prefix: &'static str, count: usize) {
    in_time(async {
        while client.get_prefix(prefix).await.unwrap().len() != count {
            sleep(Duration::from_millis(20)).await; // between two looks
        }
    })
    .await;
}

/// Reads a frame of HTTP/2 with less than 256 bytes.
async fn read_frame(from: &mut ReadHalf<'_>) -> Vec<u8> {
    let mut frame = vec![0; 9];
    from.read_exact(&mut frame).await.unwrap();
    frame.resize(9 + usize::from(frame[2]), 0);
    from.read_exact(&mut frame[9..]).await.unwrap();
    frame
}

#[test]
fn calls_leave_a_member_that_is_killed_or_frozen() {
    let mut cluster = start(cluster(3));
    let follower = (cluster.wait_for_leader().unwrap() + 1) % 3;
    let runtime = runtime();
    let client = runtime.block_on(connect_to(&cluster, follower));
    let revision = runtime.block_on(put(&client, "a"));
    let first = runtime.block_on(member_id(&client)).unwrap();
    cluster.kill(follower).unwrap();
    runtime.block_on(async {
        assert_eq!(client.get("a").await.unwrap().unwrap().mod_revision, revision);
        assert_ne!(member_id(&client).await.unwrap(), first);
        assert!(client.delete("a").await.unwrap());
    });

    cluster.start(follower).unwrap();
    cluster.wait_for_health(follower).unwrap();
    let client = runtime.block_on(connect_to(&cluster, follower));
    cluster.pause(follower).unwrap();
    runtime.block_on(in_time(async {
        // The signal may take a moment.
        while client.within(Duration::from_millis(200), member_id(&client)).await.is_ok() {}
        assert_ne!(member_id(&client).await.unwrap(), first);
    }));
    cluster.resume(follower).unwrap();
}

#[test]
fn a_write_with_a_lost_response_is_not_repeated() {
    let cluster = start(cluster(1));
    let member = cluster.client_urls()[0].replace("http://", "");
    runtime().block_on(in_time(async {
        // It passes on the first connection until the test drops it, and all later ones forever.
        let relay = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = Client::new(settings([relay.local_addr().unwrap().to_string()]));
        let accept = async || {
            (relay.accept().await.unwrap().0, tokio::net::TcpStream::connect(&member).await.unwrap())
        };
        let direct = Client::new(settings([&member]));
        let lose_the_response = async {
            let (mut near, mut far) = accept().await;
            // The client only gets the first frame of the server, which is its settings.
            let ((mut near_in, mut near_out), (mut far_in, mut far_out)) = (near.split(), far.split());
            let settings = async {
                near_out.write_all(&read_frame(&mut far_in).await).await.unwrap();
                wait_for_keys(&direct, "a", 1).await;
            };
            tokio::select! {
                () = settings => {}
                ended = tokio::io::copy(&mut near_in, &mut far_out) => panic!("{ended:?}"),
            }
        };
        let serve = async {
            Box::pin(lose_the_response).await;
            let (mut near, mut far) = accept().await;
            tokio::io::copy_bidirectional(&mut near, &mut far).await
        };
        let calls = async {
            let error = client.put("a", "1").await.unwrap_err();
            assert!(error.is_transient(), "{error:?}");
            assert_eq!(client.get("a").await.unwrap().unwrap().version, 1);
        };
        tokio::select! {
            () = calls => {}
            ended = serve => panic!("{ended:?}"),
        }
    }));
}

#[test]
fn a_watch_has_no_gap_and_no_duplicate_when_its_member_is_killed() {
    let mut cluster = start(cluster(3));
    let leader = cluster.wait_for_leader().unwrap();
    let runtime = runtime();
    let writer = Client::new(settings(cluster.client_urls()));
    let (mut busy, mut idle) = runtime.block_on(in_time(async {
        let client = connect_to(&cluster, leader).await;
        (client.watch_prefix("busy").await.unwrap(), client.watch_prefix("idle").await.unwrap())
    }));
    let (mut seen, mut last) = (Vec::new(), 0);
    runtime.block_on(async {
        read_until(&mut busy, put(&writer, "busy/read").await, &mut seen).await;
        put(&writer, "busy/unread").await;
    });
    cluster.kill(leader).unwrap();
    runtime.block_on(async {
        // The watchers only connect again when they are read, so they miss these. One of them has never had an
        // event that says where it is.
        let unseen = put(&writer, "idle").await;
        for _ in 0..10 {
            last = put(&writer, "busy/missed").await;
        }
        read_until(&mut busy, last, &mut seen).await;
        read_until(&mut busy, put(&writer, "busy/live").await, &mut seen).await;
        assert!(seen.is_sorted(), "{seen:?}");
        let last = *seen.last().unwrap();
        let mut all = Vec::new();
        read_until(&mut idle, put(&writer, "idle").await, &mut all).await;
        assert!(all.contains(&unseen), "{all:?}");
        all.retain(|revision| *revision <= last);
        all.extend(seen);
        all.sort_unstable();
        assert_eq!(all, (2..=last).collect::<Vec<_>>());
    });
}

#[test]
fn a_watch_of_compacted_revisions_ends() {
    let cluster = start(cluster(1));
    runtime().block_on(in_time(async {
        let client = connect_to(&cluster, 0).await;
        let (start_revision, revision) = (put(&client, "a").await, put(&client, "a").await);
        client.call(&calls::COMPACT, CompactionRequest { revision, physical: true }).await.unwrap();
        let request = WatchCreateRequest { key: "a".into(), start_revision, ..WatchCreateRequest::default() };
        let mut watch = client.watch(request).await.unwrap();
        for _ in 0..2 {
            let error = watch.next().await.unwrap_err();
            assert!(matches!(error, CallError::Compacted { revision: at } if at == revision), "{error:?}");
        }
    }));
}

#[test]
fn a_session_outlives_its_ttl_and_its_member() {
    const TTL: i64 = 21;
    let mut cluster = start(cluster(3));
    let leader = cluster.wait_for_leader().unwrap();
    let runtime = runtime();
    let client = runtime.block_on(connect_to(&cluster, (leader + 1) % 3));
    let mut session = runtime.block_on(async {
        let session = Session::open(&client, TTL).await.unwrap();
        // This lease is younger, and nothing renews it.
        let dropped = Session::open(&client, TTL + 1).await.unwrap();
        for (key, lease) in [("kept", session.lease()), ("dropped", dropped.lease())] {
            let request = PutRequest { key: key.into(), lease, ..PutRequest::default() };
            client.call(&calls::PUT, request).await.unwrap();
        }
        session
    });
    cluster.kill((leader + 1) % 3).unwrap();
    runtime.block_on(async {
        wait_for_keys(&client, "dropped", 0).await;
        let id = session.lease();
        assert_eq!(client.get("kept").await.unwrap().unwrap().lease, id);
        let left = client.call(&calls::LEASE_TIME_TO_LIVE, LeaseTimeToLiveRequest { id, keys: false }).await;
        assert!(left.unwrap().ttl > 0);
        assert_eq!(KeepAlive::new(client.clone(), id).next().await.unwrap().ttl, TTL);

        client.call(&calls::LEASE_REVOKE, LeaseRevokeRequest { id }).await.unwrap();
        for _ in 0..2 {
            in_time(session.lost()).await;
        }
    });
}

#[test]
fn a_session_whose_grant_arrives_after_its_ttl_is_lost_at_once() {
    const TTL: Duration = Duration::from_secs(3);
    let cluster = start(cluster(1));
    let member = cluster.client_urls()[0].replace("http://", "");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let relay = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = Client::new(settings([relay.local_addr().unwrap().to_string()]));
        let has_expired = || {
            cluster.member(0).probe().metrics().unwrap().sum("etcd_debugging_server_lease_expired_total")
                > 0.0
        };
        let delay_the_response = async {
            let mut near = relay.accept().await.unwrap().0;
            let mut far = tokio::net::TcpStream::connect(&member).await.unwrap();
            let ((mut near_in, mut near_out), (mut far_in, mut far_out)) = (near.split(), far.split());
            let responses = async {
                near_out.write_all(&read_frame(&mut far_in).await).await.unwrap();
                while !has_expired() {
                    sleep(Duration::from_millis(20)).await; // between two looks
                }
                tokio::io::copy(&mut far_in, &mut near_out).await
            };
            tokio::join!(responses, tokio::io::copy(&mut near_in, &mut far_out))
        };
        let mut session = tokio::select! {
            session = in_time(Session::open(&client, TTL.as_secs().cast_signed())) => session.unwrap(),
            ended = delay_the_response => panic!("{ended:?}"),
        };

        // No renewal gets a response now. The paused clock only moves if the session waits.
        tokio::time::pause();
        let opened = Instant::now();
        session.lost().await;
        assert!(opened.elapsed() < TTL / 3, "it has trusted an expired lease for {:?}", opened.elapsed());
    });
}

#[test]
fn a_lock_has_one_holder_and_is_passed_on_in_order() {
    let cluster = start(cluster(1));
    runtime().block_on(in_time(async {
        let client = connect_to(&cluster, 0).await;
        let first = client.lock("lock", 600).await.unwrap();
        let mut waiters = Vec::new();
        for (count, name) in [(2, "second"), (3, "third")] {
            let own = client.clone();
            waiters.push(tokio::spawn(async move {
                let lock = own.lock("lock", 600).await.unwrap();
                let (token, before) = (lock.fencing_token(), own.get("holder").await.unwrap());
                own.put("holder", name).await.unwrap();
                lock.unlock().await.unwrap();
                (token, before.unwrap().value)
            }));
            wait_for_keys(&client, "lock/", count).await;
        }
        client.put("holder", "first").await.unwrap();
        assert!(client.get(first.key().clone()).await.unwrap().is_some());
        let mut last = first.fencing_token();
        first.unlock().await.unwrap();
        for (waiter, expected) in waiters.into_iter().zip(["first", "second"]) {
            let (token, before) = waiter.await.unwrap();
            assert_eq!(before, expected);
            assert!(token > last);
            last = token;
        }
        assert_eq!(client.get_prefix("lock/").await.unwrap(), []);
    }));
}

#[test]
fn a_token_that_is_no_longer_valid_is_renewed() {
    let cluster = start(cluster(1).argument("--bcrypt-cost=4"));
    let ctl = Ctl::ours(&cluster.client_urls());
    for command in ["user add root:r00t", "user grant-role root root", "auth enable"] {
        let _said = ctl.ok(&command.split(' ').collect::<Vec<_>>());
    }
    let with_password = |password: &str| Settings {
        user: Some(User::Password { name: "root".into(), password: password.into() }),
        ..settings(cluster.client_urls())
    };
    runtime().block_on(in_time(async {
        let error = Client::connect(with_password("wrong")).await.unwrap_err();
        assert!(error.says("authentication failed, invalid user ID or password"), "{error}");
        let error = Client::new(settings(cluster.client_urls())).get("a").await.unwrap_err();
        assert_eq!((error.code(), error.says("user name is empty")), (Code::InvalidArgument, true));

        let client = Client::new(with_password("r00t"));
        assert!(!format!("{client:?} {:?}", with_password("r00t")).contains("r00t"));
        for version in 1..=2 {
            client.put("a", "").await.unwrap();
            assert_eq!(client.get("a").await.unwrap().unwrap().version, version);
            // This ends all tokens of the user, as their expiry does.
            let (name, password) = ("root".into(), "r00t".into());
            let request = AuthUserChangePasswordRequest { name, password, hashed_password: String::new() };
            client.call(&calls::USER_CHANGE_PASSWORD, request).await.unwrap();
        }
        let mut watch = client.watch_prefix("a").await.unwrap();
        read_until(&mut watch, put(&client, "a").await, &mut Vec::new()).await;
    }));
}

#[test]
fn tls_uses_the_given_files_or_the_certificates_of_the_system() {
    let (member, _material) = secure_member();
    let files = certificates(&member.spec).clone();
    let _server = material::start(&member, &[]);
    let client = Some(Pair { cert: files.user.cert, key: files.user.key });
    let tls = Tls::load(TlsOptions { trusted_ca: Some(files.client_ca), client, ..TlsOptions::default() });
    let settings = Settings { wait_for_ready: false, ..settings([member.spec.client_url()]) };
    runtime().block_on(in_time(async {
        let error = Client::connect(settings.clone()).await.unwrap_err();
        assert!(matches!(error, CallError::Unreachable(_)), "{error:?}");
        assert!(error.to_string().contains("certificate"), "{error}");
        let client = Client::connect(Settings { tls: Some(tls.unwrap()), ..settings }).await.unwrap();
        assert_eq!(client.put("a", "").await.unwrap(), 2);
    }));
}
