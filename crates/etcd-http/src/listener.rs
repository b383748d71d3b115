//! TCP and Unix sockets.

use std::io;
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream as StdUnixStream;
use std::time::Duration;

use etcd_net::set_tcp_options;
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};
use tokio_util::either::Either;

use crate::client::Remote;

/// A socket that accepts connections.
#[derive(Debug)]
pub enum Listener {
    /// A TCP port.
    Tcp(TcpListener),
    /// A Unix socket. The caller removes its file.
    Unix(UnixListener),
}

impl From<TcpListener> for Listener {
    fn from(listener: TcpListener) -> Self {
        Self::Tcp(listener)
    }
}

impl From<UnixListener> for Listener {
    fn from(listener: UnixListener) -> Self {
        Self::Unix(listener)
    }
}

impl Listener {
    /// Returns a second handle of the socket. The socket stays open, with its waiting connections, until both are
    /// dropped. So one service can follow another without a refused connection. Requires a Tokio runtime.
    ///
    /// # Errors
    /// If no file descriptor is left.
    pub fn try_clone(&self) -> io::Result<Self> {
        Ok(match self {
            Self::Tcp(listener) => {
                TcpListener::from_std(listener.as_fd().try_clone_to_owned()?.into())?.into()
            }
            Self::Unix(listener) => {
                UnixListener::from_std(listener.as_fd().try_clone_to_owned()?.into())?.into()
            }
        })
    }

    pub(crate) async fn accept(&self) -> io::Result<(Socket, Remote)> {
        match self {
            Self::Tcp(listener) => {
                let (stream, mut remote) = listener.accept().await?;
                // A port for both families reports IPv4 clients as `::ffff:10.0.1.10`.
                remote.set_ip(remote.ip().to_canonical());
                Ok((Either::Left(stream), Remote::Tcp(remote)))
            }
            Self::Unix(listener) => {
                let (stream, _unnamed) = listener.accept().await?;
                Ok((Either::Right(stream), Remote::Unix))
            }
        }
    }
}

/// The socket of an accepted connection.
pub(crate) type Socket = Either<TcpStream, UnixStream>;

/// An accepted connection that is not registered with a runtime.
#[derive(Debug)]
pub(crate) enum Detached {
    Tcp(std::net::TcpStream),
    Unix(StdUnixStream),
}

impl Detached {
    /// Removes a connection from the current runtime, so that another one can use it.
    pub(crate) fn new(socket: Socket, write_timeout: Option<Duration>) -> io::Result<Self> {
        match socket {
            Either::Left(stream) => {
                set_tcp_options(&stream, write_timeout)?;
                stream.into_std().map(Self::Tcp)
            }
            Either::Right(stream) => stream.into_std().map(Self::Unix),
        }
    }

    /// Registers the connection with the current runtime.
    pub(crate) fn attach(self) -> io::Result<Socket> {
        match self {
            Self::Tcp(stream) => TcpStream::from_std(stream).map(Either::Left),
            Self::Unix(stream) => UnixStream::from_std(stream).map(Either::Right),
        }
    }
}

#[cfg(test)]
mod tests {
    use etcd_net::{Address, ListenOptions, listen};

    use super::*;

    #[tokio::test]
    async fn a_waiting_connection_survives_the_end_of_a_clone() {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap();
        let listener = Listener::from(socket);
        let clone = listener.try_clone().unwrap();
        let client = TcpStream::connect(address).await.unwrap();
        drop(clone);
        let (_, remote) = listener.accept().await.unwrap();
        assert_eq!(remote, Remote::Tcp(client.local_addr().unwrap()));
    }

    /// Limits and certificates depend on the address.
    #[tokio::test]
    async fn an_ipv4_client_of_a_port_for_both_families_has_its_ipv4_address() {
        let listener = listen(&Address::new("0.0.0.0", 0), ListenOptions::default()).await.unwrap();
        let client = TcpStream::connect(("127.0.0.1", listener.local_addr().unwrap().port())).await.unwrap();
        let (_, remote) = Listener::from(listener).accept().await.unwrap();
        assert_eq!(remote, Remote::Tcp(client.local_addr().unwrap()));
    }
}
