//! Writes, reads and watches keys while it holds a lock: `tour 127.0.0.1:2379 127.0.0.1:2389`.
#![expect(clippy::print_stdout, reason = "a command-line program")]

use etcd_clientv3::{CallError, Client, Settings};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), CallError> {
    let endpoints = std::env::args().skip(1);
    let client = Client::connect(Settings::new(endpoints)).await?;
    let mut watch = client.watch_prefix("jobs/").await?;

    let lock = client.lock("scheduler", 10).await?;
    client.put("jobs/1", "build").await?;
    println!("{:?}", client.get("jobs/1").await?);
    lock.unlock().await?;

    for event in watch.next().await?.events {
        println!("{:?} {:?}", event.r#type(), event.kv);
    }
    Ok(())
}
