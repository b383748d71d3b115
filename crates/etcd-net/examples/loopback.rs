//! Opens a port, and connects to it by name.

use std::error::Error;
use std::io::{Write as _, stdout};
use std::time::Duration;

use etcd_net::{Address, Endpoint, ListenOptions, listen};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let listener = listen(&":0".parse::<Address>()?, ListenOptions::default()).await?;
    let port = listener.local_addr()?.port();

    let route = Endpoint::parse(&format!("http://localhost:{port}")).route().await?;
    let _stream = route.connect(Duration::from_secs(2)).await?;

    let (_, remote) = listener.accept().await?;
    Ok(writeln!(stdout(), "port {port} has a connection from {remote}")?)
}
