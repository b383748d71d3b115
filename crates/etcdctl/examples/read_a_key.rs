//! Reads a key from the first endpoint that responds, and prints it like `etcdctl get --write-out=json`:
//! `read_a_key greeting 127.0.0.1:2379 127.0.0.1:2389`.

use std::io::Write as _;

use etcd_clientv3::etcdserverpb::RangeRequest;
use etcd_clientv3::{Client, Settings, calls};
use etcdctl::output::{Format, Printer, Reply};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let key = arguments.next().ok_or("usage: read_a_key KEY ENDPOINT…")?;
    let client = Client::new(Settings::new(arguments));
    let request = RangeRequest { key: key.into(), ..RangeRequest::default() };
    let response = client.call(&calls::RANGE, request).await?;
    let printer = Printer { format: Format::Json, hex: false };
    let text = printer
        .print(&Reply::Range { response, values_only: false })
        .map_err(|failure| format!("{failure:?}"))?;
    std::io::stdout().write_all(&text)?;
    Ok(())
}
