//! The connections between the members of a cluster, which a test can cut in each direction, and slow down.

use std::collections::BTreeSet;
use std::io;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// Maximum size of the head of a request, in bytes.
const MAX_HEAD: usize = 16 << 10;

/// Carries the connections between members.
///
/// A cut holds back what one member sends to another one, as a network does that loses all packets. The data
/// arrive when the cut is healed, if the members have not given up the connection.
#[derive(Debug)]
pub(crate) struct Network {
    shared: Arc<Shared>,
    _runtime: Runtime,
}

#[derive(Debug)]
struct Shared {
    /// The member ids, as soon as they are known.
    ids: Mutex<Vec<u64>>,
    /// Pairs of sender and receiver.
    cuts: watch::Sender<BTreeSet<(usize, usize)>>,
    /// The time for which data is held back, in each direction.
    latency: Mutex<Duration>,
}

/// The ports of one member.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Route {
    /// The port that the other members know.
    pub(crate) advertised: u16,
    /// The port on which the member listens.
    pub(crate) listened: u16,
}

impl Network {
    /// Opens the advertised ports.
    pub(crate) fn start(routes: &[Route]) -> io::Result<Self> {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let shared = Arc::new(Shared {
            ids: Mutex::default(),
            cuts: watch::Sender::default(),
            latency: Mutex::default(),
        });
        for (member, route) in routes.iter().enumerate() {
            let listener = runtime.block_on(TcpListener::bind((Ipv4Addr::LOCALHOST, route.advertised)))?;
            runtime.spawn(serve(listener, route.listened, member, Arc::clone(&shared)));
        }
        Ok(Self { shared, _runtime: runtime })
    }

    /// Replaces the cuts, which are pairs of sender and receiver. `ids` has the ids of all members.
    pub(crate) fn cut(&self, ids: Vec<u64>, cuts: BTreeSet<(usize, usize)>) {
        *self.shared.ids.lock().unwrap_or_else(PoisonError::into_inner) = ids;
        self.shared.cuts.send_replace(cuts);
    }

    pub(crate) fn set_latency(&self, latency: Duration) {
        *self.shared.latency.lock().unwrap_or_else(PoisonError::into_inner) = latency;
    }
}

async fn serve(listener: TcpListener, port: u16, member: usize, shared: Arc<Shared>) {
    loop {
        if let Ok((stream, _)) = listener.accept().await {
            // An error ends the connection, which both members notice.
            tokio::spawn(connect(stream, port, member, Arc::clone(&shared)));
        }
    }
}

/// Carries one connection to the member `to`.
async fn connect(mut client: TcpStream, port: u16, to: usize, shared: Arc<Shared>) -> io::Result<()> {
    let head = read_head(&mut client).await?;
    let sender = sender(&head);
    let server = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    let (client_read, client_write) = client.into_split();
    let (server_read, server_write) = server.into_split();
    let link = |is_request| Link { sender, member: to, is_request, shared: Arc::clone(&shared) };
    tokio::spawn(link(false).carry(server_read, client_write, Vec::new()));
    link(true).carry(client_read, server_write, head).await
}

/// Reads the head of the first request, which names its sender.
async fn read_head(client: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    while !head.windows(4).any(|end| end == b"\r\n\r\n") && head.len() < MAX_HEAD {
        if client.read_buf(&mut head).await? == 0 {
            break;
        }
    }
    Ok(head)
}

/// Returns the id of the member that has sent a request; `None` if it was not a member.
fn sender(head: &[u8]) -> Option<u64> {
    let head = String::from_utf8_lossy(head);
    let (_, id) = head
        .lines()
        .filter_map(|line| line.split_once(": "))
        .find(|(name, _)| name.eq_ignore_ascii_case("x-server-from"))?;
    u64::from_str_radix(id.trim(), 16).ok()
}

/// One direction of a connection.
struct Link {
    /// The member that has opened the connection.
    sender: Option<u64>,
    /// The member that has accepted it.
    member: usize,
    /// Whether this direction carries requests, and not responses.
    is_request: bool,
    shared: Arc<Shared>,
}

impl Link {
    /// Copies data while the direction is not cut.
    async fn carry(
        self,
        mut from: OwnedReadHalf,
        mut to: OwnedWriteHalf,
        mut data: Vec<u8>,
    ) -> io::Result<()> {
        let mut cuts = self.shared.cuts.subscribe();
        loop {
            // The sender lives as long as `shared`.
            let _ = cuts.wait_for(|cuts| !self.is_cut(cuts)).await;
            let latency = *self.shared.latency.lock().unwrap_or_else(PoisonError::into_inner);
            if !latency.is_zero() {
                sleep_until(Instant::now() + latency).await;
                // With small reads, the latency would also limit the throughput.
                data.reserve(MAX_HEAD);
            }
            to.write_all(&data).await?;
            data.clear();
            if from.read_buf(&mut data).await? == 0 {
                return to.shutdown().await;
            }
        }
    }

    fn is_cut(&self, cuts: &BTreeSet<(usize, usize)>) -> bool {
        let ids = self.shared.ids.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(sender) = ids.iter().position(|id| Some(*id) == self.sender) else { return false };
        cuts.contains(&if self.is_request { (sender, self.member) } else { (self.member, sender) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sender_is_named_in_the_head() {
        let head =
            b"GET /raft/stream/message/1f HTTP/1.1\r\nhost: x\r\nX-Server-From: 8211f1d0f64f3269\r\n\r\n";
        assert_eq!(sender(head), Some(0x8211_f1d0_f64f_3269));
        assert_eq!(sender(b"GET /members HTTP/1.1\r\nhost: x\r\n\r\n"), None);
    }
}
