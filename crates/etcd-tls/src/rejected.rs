//! The reason why the certificate of the other side is refused, and its way through rustls.
//!
//! rustls derives the alert from the verifier's error. Its error for any reason gives the alert
//! `certificate_unknown`, which Go never sends. So the reason takes another way in each role.

use std::cell::Cell;
use std::net::Ipv4Addr;

use rustls::pki_types::ServerName;
use rustls::{CertificateError, Error};

use crate::x509::{Certificate, Malformed, SignatureError, Usage, VerifyError};

/// A certificate is refused. The texts begin with those of Go and etcd.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CertificateRejected {
    #[error("tls: failed to parse client certificate: {0}")]
    MalformedClient(Malformed),
    #[error("tls: failed to parse certificate from server: {0}")]
    MalformedServer(Malformed),
    #[error("tls: failed to verify certificate: {0}")]
    Chain(VerifyError),
    #[error("tls: invalid signature by the certificate: {0}")]
    Signature(SignatureError),
    #[error("client certificate authentication failed")]
    NotAllowed,
    /// With the serial number.
    #[error("transport: certificate serial {} revoked", hex(.0))]
    Revoked(Vec<u8>),
}

tokio::task_local! {
    /// The reason why the running server-side handshake has refused its client.
    static OF_CLIENT: Cell<Option<CertificateRejected>>;
}

impl CertificateRejected {
    /// Records the reason for [`Self::recorded`], and returns the error that gives Go's alert.
    pub(crate) fn of_client(self) -> Error {
        use VerifyError as Chain;
        let error = match &self {
            Self::Chain(Chain::UnknownAuthority | Chain::WrongAuthority { .. }) => {
                CertificateError::UnknownIssuer
            }
            Self::Chain(Chain::Expired { .. } | Chain::NotYetValid { .. }) => CertificateError::Expired,
            Self::Signature(_) => CertificateError::BadSignature,
            Self::Revoked(_) => CertificateError::Revoked,
            // The alert is `bad_certificate`.
            _ => CertificateError::NotValidForName,
        };
        // This fails for a handshake without an `Acceptor`. The client is refused all the same.
        let _recorded = OF_CLIENT.try_with(|reason| reason.set(Some(self)));
        error.into()
    }

    /// Runs a server-side handshake. Also returns the reason if it has refused the client's certificate.
    pub(crate) async fn recorded<T>(handshake: impl Future<Output = T>) -> (T, Option<Self>) {
        OF_CLIENT.scope(Cell::new(None), async { (handshake.await, OF_CLIENT.with(Cell::take)) }).await
    }

    /// Returns the only error that has a text and gives `bad_certificate`, the alert of Go's clients.
    /// [`Self::text_in`] takes the text out again.
    pub(crate) fn of_server(self) -> Error {
        CertificateError::NotValidForNameContext { expected: no_name(), presented: vec![self.to_string()] }
            .into()
    }

    /// Returns the text that [`Self::of_server`] has put into an error.
    pub(crate) fn text_in(error: &CertificateError) -> Option<&str> {
        match error {
            CertificateError::NotValidForNameContext { expected, presented } if *expected == no_name() => {
                presented.first().map(String::as_str)
            }
            _ => None,
        }
    }
}

/// Decodes a certificate that a client or server has sent.
pub(crate) fn parse(der: &[u8], sender: Usage) -> Result<Certificate, CertificateRejected> {
    Certificate::parse(der).map_err(match sender {
        Usage::Client => CertificateRejected::MalformedClient,
        Usage::Server => CertificateRejected::MalformedServer,
    })
}

impl From<VerifyError> for CertificateRejected {
    fn from(error: VerifyError) -> Self {
        Self::Chain(error)
    }
}

/// Returns a name that no server has.
pub(crate) fn no_name() -> ServerName<'static> {
    Ipv4Addr::UNSPECIFIED.into()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}
