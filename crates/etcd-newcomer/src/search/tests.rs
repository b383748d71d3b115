use std::fs;

use etcd_bootstrap::Mechanism;
use etcd_convert::Location;
use etcd_http::{Routes, Workers};
use etcd_transport::{PeerClient, port_options};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::{Files, SeedSource};

/// A data directory and a peer port.
struct Host {
    name: String,
    url: String,
    root: TempDir,
    listener: TcpListener,
}

impl Host {
    async fn new(name: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        Self { name: name.to_owned(), url, root: tempfile::tempdir().unwrap(), listener }
    }

    fn options(&self, hosts: &[&Self]) -> Options {
        let seeds: Vec<_> = hosts.iter().map(|host| format!("{}={}", host.name, host.url)).collect();
        Options {
            name: self.name.clone(),
            peer_urls: self.url.parse().unwrap(),
            token: "token".to_owned(),
            size: watch::channel((hosts.len() as u64).try_into().unwrap()).1,
            seeds: SeedSource::new(Mechanism::Static, &seeds.join(",")).unwrap(),
            is_existing: false,
            is_removed: false,
            files: Files(Location::new(self.root.path(), None)),
            client: PeerClient::new(None),
        }
    }

    /// Begins a search, and serves its routes. The directory must be kept.
    fn begin(self, options: Options) -> (Search, TempDir) {
        let search = Search::begin(options).unwrap();
        let routes = Routes(search.routes());
        tokio::spawn(async move {
            let drain = CancellationToken::new();
            etcd_http::serve(self.listener, routes, port_options(), &Workers::default(), drain).await;
        });
        (search, self.root)
    }
}

#[tokio::test]
async fn three_empty_members_find_the_same_cluster() {
    let [a, b, c] = [Host::new("a").await, Host::new("b").await, Host::new("c").await];
    let options = [&a, &b, &c].map(|host| host.options(&[&a, &b, &c]));
    let searches = [a, b, c].into_iter().zip(options).map(async |(host, options)| {
        let files = options.files.clone();
        let (search, _root) = host.begin(options);
        let initial = search.run(drop).await.unwrap();
        assert_eq!(files.stored_id().unwrap(), Some(initial.local_id));
        (initial.mode, initial.cluster_id, initial.members)
    });
    let found = join_all(searches).await;
    assert_eq!((found[0].0, found[0].2.len()), (Mode::New, 3));
    assert_eq!([&found[1], &found[2]], [&found[0]; 2]);
}

#[tokio::test]
async fn a_directory_keeps_its_id_and_has_one_search() {
    let host = Host::new("a").await;
    let first = Search::begin(host.options(&[&host])).unwrap();
    assert!(matches!(Search::begin(host.options(&[&host])), Err(SearchError::Lock(_))));
    let id = first.id();
    drop(first);
    assert_eq!(Search::begin(host.options(&[&host])).unwrap().id(), id);
}

#[tokio::test]
async fn old_files_and_the_operator_bar_founding() {
    let cases = [
        (Some("member/snap/db"), Bar::OldData),
        (Some("member.removed/snap/db"), Bar::OldData),
        (None, Bar::Existing),
    ];
    for (file, bar) in cases {
        let host = Host::new("a").await;
        let path = file.map(|file| host.root.path().join(file));
        if let Some(path) = &path {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "data").unwrap();
        }
        let options = Options { is_existing: file.is_none(), ..host.options(&[&host]) };
        let (search, _root) = host.begin(options);
        let (sender, mut events) = mpsc::unbounded_channel();
        let barred = async {
            while let Some(Event::Status(_, status)) = events.recv().await {
                if status.to_string().contains(&bar.to_string()) {
                    return;
                }
            }
            panic!("{file:?}: a decision was made");
        };
        tokio::select! {
            ended = search.run(|event| sender.send(event).unwrap()) => panic!("{file:?}: {ended:?}"),
            () = barred => {}
        }
        assert!(path.is_none_or(|path| path.is_file()));
    }
}
