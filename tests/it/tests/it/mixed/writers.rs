//! Clients that write continuously while members are added and removed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use etcd_client::{Client, ConnectOptions, Error};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;
use tonic::Code;

use crate::kill9::value_of;
use crate::load::wait_for_more;

const WRITERS: usize = 4;
/// The time limit for a put. After that, the client uses the next member.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Writers {
    shared: Arc<Mutex<Shared>>,
    tasks: Vec<JoinHandle<()>>,
}

struct Shared {
    urls: Vec<String>,
    acknowledged: BTreeMap<String, String>,
    /// The errors after which a client would not try another member.
    final_errors: BTreeSet<String>,
    last: Instant,
    longest_pause: Duration,
    is_over: bool,
}

impl Writers {
    pub(crate) fn start(runtime: &Runtime, urls: Vec<String>) -> Self {
        let shared = Arc::new(Mutex::new(Shared {
            urls,
            acknowledged: BTreeMap::new(),
            final_errors: BTreeSet::new(),
            last: Instant::now(),
            longest_pause: Duration::ZERO,
            is_over: false,
        }));
        let tasks = (0..WRITERS).map(|writer| runtime.spawn(write(writer, Arc::clone(&shared)))).collect();
        Self { shared, tasks }
    }

    /// Sets the members that the clients use.
    pub(crate) fn use_members(&self, urls: Vec<String>) {
        self.shared.lock().unwrap().urls = urls;
    }

    /// Waits until `more` further puts have succeeded.
    pub(crate) fn wait_for_progress(&self, more: usize) {
        wait_for_more("acknowledged put", more, || self.shared.lock().unwrap().acknowledged.len());
    }

    /// Checks that the clients could repeat each failed put.
    pub(crate) fn assert_no_final_error(&self) {
        let errors = self.shared.lock().unwrap().final_errors.clone();
        assert!(errors.is_empty(), "{errors:?}");
    }

    /// Stops the clients. Returns all acknowledged keys with their values, and prints the longest time
    /// without a successful put. This time is not checked: a busy machine makes any pause longer.
    pub(crate) fn stop(self, runtime: &Runtime) -> BTreeMap<String, String> {
        self.shared.lock().unwrap().is_over = true;
        for task in self.tasks {
            runtime.block_on(task).unwrap();
        }
        let mut shared = self.shared.lock().unwrap();
        let acknowledged = std::mem::take(&mut shared.acknowledged);
        eprintln!("{} puts acknowledged, longest pause {:?}", acknowledged.len(), shared.longest_pause);
        acknowledged
    }
}

async fn write(writer: usize, shared: Arc<Mutex<Shared>>) {
    let options = ConnectOptions::new().with_timeout(REQUEST_TIMEOUT).with_connect_timeout(REQUEST_TIMEOUT);
    let mut clients: HashMap<String, Client> = HashMap::new();
    for number in 0.. {
        let url = {
            let shared = shared.lock().unwrap();
            if shared.is_over {
                return;
            }
            shared.urls[(writer + number) % shared.urls.len()].clone()
        };
        if !clients.contains_key(&url)
            && let Ok(client) = Client::connect([&url], Some(options.clone())).await
        {
            clients.insert(url.clone(), client);
        }
        let key = format!("writer{writer}/{number}");
        let done = match clients.get_mut(&url) {
            Some(client) => {
                let error = client.put(key.clone(), value_of(&key), None).await.err();
                shared.lock().unwrap().final_errors.extend(error.as_ref().and_then(final_error));
                error.is_none()
            }
            None => false,
        };
        if done {
            let mut shared = shared.lock().unwrap();
            let now = Instant::now();
            shared.longest_pause = shared.longest_pause.max(now - shared.last);
            shared.last = now;
            shared.acknowledged.insert(key.clone(), value_of(&key));
        } else {
            tokio::time::sleep(Duration::from_millis(5)).await; // between two looks
        }
    }
}

/// Returns the text of a refusal by a member, unless it is temporary. Errors of the connection are always temporary.
fn final_error(error: &Error) -> Option<String> {
    let Error::GRpcStatus(status) = error else { return None };
    let is_temporary = matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled);
    (status.message().starts_with("etcdserver:") && !is_temporary).then(|| status.message().to_owned())
}
