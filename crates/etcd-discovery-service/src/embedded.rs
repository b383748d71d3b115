//! An etcd member in this process. It stores the tokens if there is no other cluster.

use std::ffi::OsString;
use std::path::PathBuf;

use etcd_config::Invocation;
use etcd_server::{ExitReason, Member, StartError};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tracing::info;

/// The options of the embedded member.
#[derive(Debug, Clone)]
pub struct EmbeddedOptions {
    /// The data directory.
    pub data_dir: PathBuf,
    /// The client URL. Only this service uses it, so it should be on loopback.
    pub client_url: String,
    /// The peer URL. Nothing uses it.
    pub peer_url: String,
}

/// The error of starting the embedded member.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EmbeddedError {
    /// The URLs or the directory are not valid values for etcd's flags.
    #[error("the embedded member cannot be configured: {0}")]
    Flags(String),
    /// The member could not start.
    #[error("cannot start the embedded member")]
    Start(#[from] StartError),
}

/// An etcd member that runs in this process.
#[derive(Debug)]
pub struct EmbeddedMember {
    stop: oneshot::Sender<()>,
    running: JoinHandle<ExitReason>,
    client_url: String,
}

impl EmbeddedMember {
    /// Starts the member with its existing data, if there is any.
    ///
    /// # Errors
    /// If the member cannot start.
    pub async fn start(options: &EmbeddedOptions) -> Result<Self, EmbeddedError> {
        let mut data_dir = OsString::from("--data-dir=");
        data_dir.push(&options.data_dir);
        let (client, peer) = (&options.client_url, &options.peer_url);
        let flags = [
            "--name=discovery".to_owned(),
            format!("--listen-client-urls={client}"),
            format!("--advertise-client-urls={client}"),
            format!("--listen-peer-urls={peer}"),
            format!("--initial-advertise-peer-urls={peer}"),
            format!("--initial-cluster=discovery={peer}"),
            "--enable-v2=true".to_owned(),
        ];
        let arguments = flags.into_iter().map(OsString::from).chain([data_dir]);
        let config = match etcd_config::parse(arguments, []) {
            Ok(Invocation::Run(config, _notices)) => config,
            Ok(_) => return Err(EmbeddedError::Flags("the options do not start a member".to_owned())),
            Err(failure) => return Err(EmbeddedError::Flags(failure.to_string())),
        };
        let member = Member::start(&config).await?;
        info!(member_id = %member.id(), client_url = client, "started the embedded member");
        let (stop, stopped) = oneshot::channel();
        let running = tokio::spawn(member.run(async move { _ = stopped.await }));
        Ok(Self { stop, running, client_url: client.clone() })
    }

    /// Returns the client URL of the member.
    pub fn client_url(&self) -> &str {
        &self.client_url
    }

    /// Waits until the member ends unexpectedly, and returns the reason.
    pub async fn ended(&mut self) -> String {
        match (&mut self.running).await {
            Ok(ended) => format!("the embedded member ended: {ended:?}"),
            Err(error) => format!("the embedded member ended: {error}"),
        }
    }

    /// Stops the member gracefully.
    pub async fn stop(self) {
        _ = self.stop.send(());
        _ = self.running.await;
    }
}
