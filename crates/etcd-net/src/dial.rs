//! Opens TCP connections.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{sleep, timeout};

use crate::address::Address;
use crate::resolver::Resolver;

/// The time after which the next address is tried as well. Go has the same delay between the two families.
const HEAD_START: Duration = Duration::from_millis(300);

/// Opens TCP connections, with the options of [`set_tcp_options`].
///
/// The addresses of a host are tried in order, with IPv6 and IPv4 in turn. The next attempt begins when one fails,
/// or after 300 ms. The first connection is used. So an address that drops packets does not use up the time limit.
///
/// # Source
/// RFC 8305, sections 4 and 5; Go `net/dial.go`.
#[derive(Debug, Clone, Copy)]
pub struct Dialer {
    /// The time limit for all attempts together. It begins after the lookup.
    pub timeout: Duration,
    /// The source address. Only addresses of its family are tried. With `None`, the system selects one.
    pub local_address: Option<IpAddr>,
    /// The time after which a connection fails if sent data is not acknowledged.
    pub write_timeout: Option<Duration>,
}

impl Dialer {
    /// Creates a dialer with this time limit and no other options.
    pub const fn new(timeout: Duration) -> Self {
        Self { timeout, local_address: None, write_timeout: None }
    }

    /// Resolves the host, and connects to it without a proxy.
    ///
    /// # Errors
    /// If the lookup fails, or as [`Dialer::connect`].
    pub async fn dial(&self, address: &Address) -> io::Result<TcpStream> {
        self.connect(&Resolver::system().resolve(address).await.map_err(io::Error::other)?).await
    }

    /// Connects to one of the addresses of a host, which are given best first.
    ///
    /// # Errors
    /// If the time limit is reached: [`io::ErrorKind::TimedOut`]. If all attempts fail: the error of the best
    /// address.
    pub async fn connect(&self, addresses: &[SocketAddr]) -> io::Result<TcpStream> {
        let stream = timeout(self.timeout, self.race(addresses)).await.map_err(|_| timed_out())??;
        set_tcp_options(&stream, self.write_timeout)?;
        Ok(stream)
    }

    async fn race(&self, addresses: &[SocketAddr]) -> io::Result<TcpStream> {
        let fits =
            |address: &SocketAddr| self.local_address.is_none_or(|ip| ip.is_ipv4() == address.is_ipv4());
        let mut waiting = alternate(addresses).into_iter().filter(fits).enumerate();
        let mut attempts = FuturesUnordered::new();
        let mut errors = Vec::new();
        loop {
            if let Some((rank, address)) = waiting.next() {
                attempts.push(async move { (rank, self.attempt(address).await) });
            }
            tokio::select! {
                outcome = attempts.next() => match outcome {
                    Some((_, Ok(stream))) => return Ok(stream),
                    Some((rank, Err(error))) => errors.push((rank, error)),
                    None => break,
                },
                () = sleep(HEAD_START) => {}
            }
        }
        Err(match (errors.into_iter().min_by_key(|(rank, _)| *rank), self.local_address) {
            (Some((_, error)), _) => error,
            (None, Some(local)) => io::Error::other(format!("no address can be reached from {local}")),
            (None, None) => io::Error::other("missing address"),
        })
    }

    async fn attempt(&self, address: SocketAddr) -> io::Result<TcpStream> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
        if let Some(local) = self.local_address {
            socket.bind((local, 0).into())?;
        }
        let stream = socket.connect(address).await?;
        // If no process listens on a local port, the system may select it as the source port, and connect the
        // socket to itself. That would keep the server from opening its port.
        if stream.local_addr()? == stream.peer_addr()? {
            SockRef::from(&stream).set_linger(Some(Duration::ZERO))?;
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        Ok(stream)
    }
}

/// Orders addresses so that the families take turns, beginning with the family of the first one.
fn alternate(addresses: &[SocketAddr]) -> Vec<SocketAddr> {
    let is_first_family = |address: &SocketAddr| address.is_ipv4() == addresses[0].is_ipv4();
    let (first, second): (Vec<_>, Vec<_>) = addresses.iter().copied().partition(is_first_family);
    let pairs = (0..addresses.len()).flat_map(|index| [first.get(index), second.get(index)]);
    pairs.flatten().copied().collect()
}

pub(crate) fn timed_out() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, "i/o timeout")
}

/// Sets the options that all TCP connections need, incoming and outgoing: small messages are sent at once,
/// and a connection to a dead host fails.
///
/// # Errors
/// If the system rejects an option.
/// # Source
/// etcd `client/pkg/transport/keepalive_listener.go`; Go's `net` package for the interval.
pub fn set_tcp_options(stream: &TcpStream, write_timeout: Option<Duration>) -> io::Result<()> {
    // Otherwise a small message waits until an earlier one is acknowledged, for up to 40 ms.
    stream.set_nodelay(true)?;
    let keepalive =
        TcpKeepalive::new().with_time(Duration::from_secs(30)).with_interval(Duration::from_secs(10));
    let socket = SockRef::from(stream);
    socket.set_tcp_keepalive(&keepalive)?;
    // A host without power acknowledges nothing. Without this option, small messages fill the send buffer for
    // minutes before a write fails.
    #[cfg(target_os = "linux")]
    if write_timeout.is_some() {
        socket.set_tcp_user_timeout(write_timeout)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    const DIALER: Dialer = Dialer::new(Duration::from_secs(20));

    /// Returns an address that refuses connections, and the socket that reserves it.
    fn closed() -> (SocketAddr, TcpSocket) {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        (socket.local_addr().unwrap(), socket)
    }

    /// Returns an address that drops packets, because the queue of its listener is full.
    async fn silent() -> (SocketAddr, impl Sized) {
        let (address, socket) = closed();
        let listener = socket.listen(0).unwrap();
        (address, (TcpStream::connect(address).await.unwrap(), listener))
    }

    #[tokio::test]
    async fn addresses_that_refuse_or_drop_packets_are_skipped() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let open = listener.local_addr().unwrap();
        let ((closed, _reserved), (silent, _full)) = (closed(), silent().await);
        let stream = DIALER.connect(&[silent, closed, silent, open]).await.unwrap();
        assert_eq!(stream.peer_addr().unwrap(), open);
        assert!(stream.nodelay().unwrap() && SockRef::from(&stream).keepalive().unwrap());
    }

    #[tokio::test]
    async fn errors_keep_their_kind() {
        let ((closed, _reserved), (silent, _full)) = (closed(), silent().await);
        assert_eq!(DIALER.connect(&[closed]).await.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        let error = Dialer::new(Duration::from_millis(50)).connect(&[silent, silent]).await.unwrap_err();
        assert_eq!((error.kind(), &*error.to_string()), (io::ErrorKind::TimedOut, "i/o timeout"));
    }

    #[tokio::test]
    async fn connections_come_from_the_local_address() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let from = |local: &str| Dialer { local_address: local.parse().ok(), ..DIALER };
        let _stream = from("127.0.0.2").dial(&Address::new("localhost", port)).await.unwrap();
        assert_eq!(listener.accept().await.unwrap().1.ip().to_string(), "127.0.0.2");
        let error = from("::1").dial(&Address::new("127.0.0.1", port)).await.unwrap_err();
        assert_eq!(error.to_string(), "no address can be reached from ::1");
    }

    /// As `net.Dial` of Go 1.26.
    #[tokio::test]
    async fn the_empty_host_and_wildcards_mean_this_machine() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        for host in ["", "0.0.0.0", "::"] {
            DIALER.dial(&Address::new(host, listener.local_addr().unwrap().port())).await.expect(host);
        }
    }

    #[test]
    fn families_take_turns() {
        let list = |text: &str| text.split(' ').map(|text| text.parse().unwrap()).collect::<Vec<_>>();
        assert_eq!(
            alternate(&list("[::1]:1 [::2]:1 [::3]:1 10.0.0.1:1")),
            list("[::1]:1 10.0.0.1:1 [::2]:1 [::3]:1")
        );
    }
}
