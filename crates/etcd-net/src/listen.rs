//! Opens TCP ports.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::TcpListener;

use crate::address::Address;
use crate::describe;
use crate::resolver::{LookupError, Resolver};

/// The maximum number of connections that wait to be accepted. The system reduces it to `net.core.somaxconn`.
const BACKLOG: i32 = i32::MAX;

/// The options of a listener.
#[derive(Debug, Clone, Copy, Default)]
pub struct ListenOptions {
    /// Whether other processes may listen on the same port (`SO_REUSEPORT`).
    pub reuse_port: bool,
}

/// A port cannot be opened. The texts are Go's, and contain their causes.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ListenError {
    /// The operating system refused the address.
    #[error("listen tcp {address}: bind: {}", describe(cause))]
    Bind {
        /// The address.
        address: SocketAddr,
        /// The reason.
        cause: io::Error,
    },
    /// The name of the host cannot be resolved.
    #[error("listen tcp: {0}")]
    Lookup(LookupError),
}

/// Opens a port.
///
/// The empty host, `0.0.0.0` and `::` all accept IPv4 and IPv6, or only IPv4 on a system without IPv6. So the
/// address of an IPv4 client may have the form `::ffff:10.0.1.10`. A name means one of its addresses, and IPv4 is
/// preferred. The call waits for a name as [`Resolver::wait_for`] does.
///
/// # Errors
/// If the name has no address, or the system refuses the address.
/// # Source
/// Go `net/ipsock_posix.go`, `favoriteAddrFamily`; `net/sockopt_linux.go`.
pub async fn listen(address: &Address, options: ListenOptions) -> Result<TcpListener, ListenError> {
    let any = SocketAddr::from((Ipv6Addr::UNSPECIFIED, address.port()));
    let found = match address.host() {
        "" => Vec::new(),
        _ => Resolver::system().wait_for(address).await.map_err(ListenError::Lookup)?,
    };
    let address = found.into_iter().min_by_key(SocketAddr::is_ipv6).unwrap_or(any);
    let opened = if address.ip().is_unspecified() {
        match socket(any) {
            Ok(socket) => bind(socket, any, options),
            Err(_no_ipv6) => open((Ipv4Addr::UNSPECIFIED, address.port()).into(), options),
        }
    } else {
        open(address, options)
    };
    opened.map_err(|cause| ListenError::Bind { address, cause })
}

fn open(address: SocketAddr, options: ListenOptions) -> io::Result<TcpListener> {
    bind(socket(address)?, address, options)
}

fn socket(address: SocketAddr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    if address.is_ipv6() {
        // The default depends on `net.ipv6.bindv6only`.
        socket.set_only_v6(false)?;
    }
    Ok(socket)
}

fn bind(socket: Socket, address: SocketAddr, options: ListenOptions) -> io::Result<TcpListener> {
    // With this option, a port can be opened again while its last connections still end. Go sets it for all
    // listeners, so etcd's --socket-reuse-address has no effect.
    socket.set_reuse_address(true)?;
    socket.set_reuse_port(options.reuse_port)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpStream;

    use super::*;

    async fn on(text: &str) -> Result<TcpListener, ListenError> {
        listen(&text.parse().unwrap(), ListenOptions::default()).await
    }

    /// As `net.Listen("tcp", …)` of Go 1.26.
    #[tokio::test]
    async fn a_wildcard_accepts_both_families() {
        let has_ipv6 = std::net::TcpListener::bind("[::1]:0").is_ok();
        for text in [":0", "0.0.0.0:0", "[::]:0"] {
            let listener = on(text).await.unwrap();
            let port = listener.local_addr().unwrap().port();
            TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.expect(text);
            assert_eq!(TcpStream::connect((Ipv6Addr::LOCALHOST, port)).await.is_ok(), has_ipv6, "{text}");
        }
    }

    #[tokio::test]
    async fn a_name_means_its_ipv4_address() {
        assert_eq!(on("localhost:0").await.unwrap().local_addr().unwrap().ip(), Ipv4Addr::LOCALHOST);
    }

    /// etcd 3.4 in Debian does the same, although it does not have the flag `--socket-reuse-address` yet.
    #[tokio::test]
    async fn an_address_with_old_connections_can_be_used_again() {
        for reuse_port in [false, true] {
            let listener = listen(&Address::new("127.0.0.1", 0), ListenOptions { reuse_port }).await.unwrap();
            let socket = socket2::SockRef::from(&listener);
            assert!(socket.reuse_address().unwrap());
            assert_eq!(socket.reuse_port().unwrap(), reuse_port);
        }
    }

    #[tokio::test]
    async fn a_port_in_use_is_named() {
        let taken = on("127.0.0.1:0").await.unwrap();
        let port = taken.local_addr().unwrap().port();
        for address in [format!("127.0.0.1:{port}"), format!("0.0.0.0:{port}")] {
            let text = on(&address).await.unwrap_err().to_string();
            assert_eq!(text, format!("listen tcp {address}: bind: address already in use"));
        }
    }
}
