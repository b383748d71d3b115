//! Opens TCP ports and unix sockets.

mod file;

use std::io;

use etcd_http::Listener;
use etcd_membership::Url;
use etcd_net::{Address, ListenOptions, describe, listen};

pub(crate) use file::SocketFile;

/// A port cannot be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ListenError {
    /// A TCP port cannot be opened.
    #[error(transparent)]
    Tcp(#[from] etcd_net::ListenError),
    /// A unix socket cannot be opened.
    #[error("listen unix {path}: bind: {}", describe(cause))]
    File {
        /// The path.
        path: String,
        /// The reason. It is part of the text, so it is not a source.
        cause: io::Error,
    },
    /// There is no file descriptor for a second handle of a port.
    #[error("cannot share the port {address}")]
    Share {
        /// The address.
        address: String,
        /// The reason.
        source: io::Error,
    },
}

/// An open port or unix socket.
#[derive(Debug)]
pub(crate) struct Port {
    pub(crate) listener: Listener,
    /// Whether one of the URLs is an https or unixs URL.
    pub(crate) is_tls: bool,
    /// Whether one of the URLs is an http or unix URL.
    pub(crate) is_plain: bool,
    /// The address for the log.
    pub(crate) address: String,
    /// The file of the unix socket. It must be dropped after the listener.
    pub(crate) file: Option<SocketFile>,
}

impl Port {
    /// Returns a second handle of the port. The file of a unix socket stays with the first one.
    pub(crate) fn try_clone(&self) -> Result<Self, ListenError> {
        let address = self.address.clone();
        match self.listener.try_clone() {
            Ok(listener) => Ok(Self { listener, address, file: None, ..*self }),
            Err(source) => Err(ListenError::Share { address, source }),
        }
    }
}

/// Opens a port for each URL.
///
/// # Errors
/// [`ListenError`] for the first port that cannot be opened. The other ports are closed.
pub(crate) async fn bind_peers<'a>(
    urls: impl Iterator<Item = &'a Url>,
    options: ListenOptions,
) -> Result<Vec<Port>, ListenError> {
    let mut ports = Vec::new();
    for url in urls {
        ports.push(bind(url, options).await?);
    }
    Ok(ports)
}

/// Opens the ports and unix sockets for clients. An https and an http URL with the same address share a port, which
/// then accepts both.
///
/// # Errors
/// [`ListenError`] for the first port that cannot be opened. The other ports are closed.
/// # Source
/// etcd `server/embed/etcd.go` configureClientListeners.
pub(crate) async fn bind_clients<'a>(
    urls: impl Iterator<Item = &'a Url>,
    options: ListenOptions,
) -> Result<Vec<Port>, ListenError> {
    let mut ports = Vec::new();
    for url in urls {
        let place = (url.socket_path(), url.authority());
        let index = match ports.iter().position(|(known, _)| *known == place) {
            Some(index) => index,
            None => {
                ports.push((place, bind(url, options).await?));
                ports.len() - 1
            }
        };
        let port: &mut Port = &mut ports[index].1;
        port.is_tls |= url.scheme().is_tls();
        port.is_plain |= !url.scheme().is_tls();
    }
    Ok(ports.into_iter().map(|(_, port)| port).collect())
}

/// Opens a port, or a socket with its file.
async fn bind(url: &Url, options: ListenOptions) -> Result<Port, ListenError> {
    let is_tls = url.scheme().is_tls();
    if let Some(path) = url.socket_path() {
        let (listener, file) =
            file::open(&path).map_err(|cause| ListenError::File { path: path.clone(), cause })?;
        return Ok(Port {
            listener: listener.into(),
            is_tls,
            is_plain: !is_tls,
            address: path,
            file: Some(file),
        });
    }
    let listener = listen(&Address::of_url(url.host(), url.port().unwrap_or_default()), options).await?;
    let address = listener.local_addr().map(|address| address.to_string()).unwrap_or_default();
    Ok(Port { listener: listener.into(), is_tls, is_plain: !is_tls, address, file: None })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_secure_and_a_plain_url_of_one_address_share_a_port() -> anyhow::Result<()> {
        let directory = tempfile::tempdir()?;
        let socket = directory.path().join("a.sock").display().to_string();
        let urls = [
            "https://127.0.0.1:0".to_owned(),
            "http://localhost:0".to_owned(),
            "http://127.0.0.1:0".to_owned(),
            format!("unix://{socket}"),
            format!("unixs://{socket}"),
        ];
        let urls = urls.iter().map(|url| url.parse()).collect::<Result<Vec<Url>, _>>()?;
        let ports = bind_clients(urls.iter(), ListenOptions { reuse_port: false }).await?;
        let spoken: Vec<_> = ports.iter().map(|port| (port.is_tls, port.is_plain)).collect();
        assert_eq!(spoken, [(true, true), (false, true), (true, true)]);
        Ok(())
    }
}
