//! A member with the size 1 finds that it is its only seed, and founds a cluster.
#![expect(clippy::print_stdout, reason = "an example shows what it does")]

use etcd_bootstrap::Mechanism;
use etcd_convert::Location;
use etcd_http::{Routes, Workers, serve};
use etcd_newcomer::{Files, Options, Search, SeedSource};
use etcd_transport::{PeerClient, port_options};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (data_dir, listener) = (tempfile::tempdir()?, TcpListener::bind("127.0.0.1:0").await?);
    let url = format!("http://{}", listener.local_addr()?);
    let (workers, drain) = (Workers::default(), CancellationToken::new());

    let search = Search::begin(Options {
        name: "infra0".to_owned(),
        peer_urls: url.parse()?,
        token: "etcd-cluster".to_owned(),
        size: watch::channel("1".parse()?).1,
        seeds: SeedSource::new(Mechanism::Static, &format!("infra0={url}"))?,
        is_existing: false,
        is_removed: false,
        files: Files(Location::new(data_dir.path(), None)),
        client: PeerClient::new(None),
    })?;
    tokio::select! {
        () = serve(listener, Routes(search.routes()), port_options(), &workers, drain) => {}
        found = search.run(|event| println!("{event:?}")) => println!("cluster {}", found?.cluster_id),
    }
    Ok(())
}
