//! Go's texts for the errors of TLS connections.

use std::io;

use rustls::{CertificateError, Error, InvalidMessage, PeerIncompatible, PeerMisbehaved};

use crate::rejected::CertificateRejected;

/// Returns Go's text if the error or one of its causes is a TLS error, such as
/// `remote error: tls: bad certificate`. If Go would have accepted the connection, the text says what to change.
///
/// The errors of [`connect`](crate::connect()) and of an [`Acceptor`](crate::Acceptor) already have these texts. This
/// is for libraries that get a [`client_config`](crate::client_config) and connect by themselves.
pub fn describe(error: &(dyn std::error::Error + 'static)) -> Option<String> {
    cause(error).map(text)
}

/// Gives an I/O error Go's text if it is a TLS error. Keeps its kind.
pub(crate) fn reworded(error: io::Error) -> io::Error {
    match describe(&error) {
        Some(text) => io::Error::new(error.kind(), text),
        None => error,
    }
}

/// Returns the error of rustls among the causes.
pub(crate) fn cause<'a>(mut error: &'a (dyn std::error::Error + 'static)) -> Option<&'a Error> {
    loop {
        if let Some(found) = error.downcast_ref() {
            return Some(found);
        }
        // The `source` of an I/O error skips the error that it contains.
        error = match error.downcast_ref::<io::Error>() {
            Some(outer) => outer.get_ref()?,
            None => error.source()?,
        };
    }
}

fn text(error: &Error) -> String {
    use PeerIncompatible as Incompatible;
    let text = match error {
        Error::AlertReceived(alert) => return format!("remote error: tls: {}", alert_text(u8::from(*alert))),
        Error::InvalidCertificate(CertificateError::BadSignature) => "invalid signature by the certificate",
        Error::InvalidCertificate(cause) => {
            return CertificateRejected::text_in(cause)
                .map_or_else(|| format!("tls: {error}"), str::to_owned);
        }
        Error::NoCertificatesPresented => "client didn't provide a certificate",
        Error::NoApplicationProtocol => "client requested unsupported application protocols",
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            "first record does not look like a TLS handshake"
        }
        Error::PeerIncompatible(Incompatible::NoCipherSuitesInCommon) => {
            "no cipher suite supported by both client and server; CBC suites are not supported, so enable \
             TLS 1.3 or an ECDHE suite with AES-GCM or ChaCha20 in the client, and check --cipher-suites"
        }
        Error::PeerIncompatible(Incompatible::NoKxGroupsInCommon) => {
            "no key exchanges supported by both client and server"
        }
        Error::PeerIncompatible(Incompatible::NoSignatureSchemesInCommon) => {
            "peer doesn't support any of the certificate's signature algorithms"
        }
        Error::PeerMisbehaved(PeerMisbehaved::ServerNameMustContainOneHostName) => {
            "the client's server name (SNI) is invalid; set it to one host name, without a port"
        }
        _ => return format!("tls: {error}"),
    };
    format!("tls: {text}")
}

/// # Source
/// Go `crypto/tls/alert.go`.
fn alert_text(number: u8) -> String {
    let text = match number {
        0 => "close notify",
        10 => "unexpected message",
        20 => "bad record MAC",
        21 => "decryption failed",
        22 => "record overflow",
        30 => "decompression failure",
        40 => "handshake failure",
        42 => "bad certificate",
        43 => "unsupported certificate",
        44 => "revoked certificate",
        45 => "expired certificate",
        46 => "unknown certificate",
        47 => "illegal parameter",
        48 => "unknown certificate authority",
        49 => "access denied",
        50 => "error decoding message",
        51 => "error decrypting message",
        60 => "export restriction",
        70 => "protocol version not supported",
        71 => "insufficient security level",
        80 => "internal error",
        86 => "inappropriate fallback",
        90 => "user canceled",
        100 => "no renegotiation",
        109 => "missing extension",
        110 => "unsupported extension",
        111 => "certificate unobtainable",
        112 => "unrecognized name",
        113 => "bad certificate status response",
        114 => "bad certificate hash value",
        115 => "unknown PSK identity",
        116 => "certificate required",
        120 => "no application protocol",
        121 => "encrypted client hello required",
        _ => return format!("alert({number})"),
    };
    text.to_owned()
}
