//! The certificate verifiers for rustls.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use crate::rejected::{CertificateRejected, parse};
use crate::rules::Rules;
use crate::x509::{SCHEMES, SignatureError, Usage};

/// Verifies the certificates of clients.
#[derive(Debug)]
pub(crate) struct ClientVerifier {
    rules: Rules,
    /// The subjects of the trusted certificates. Clients choose their certificate by them.
    hints: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ClientVerifier {
    pub(crate) fn new(rules: Rules, provider: &CryptoProvider) -> Self {
        let hints = rules.roots.subjects().cloned().map(DistinguishedName::from).collect();
        Self { rules, hints, algorithms: provider.signature_verification_algorithms }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.hints
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.rules
            .check(end_entity, intermediates, Usage::Client, None, now)
            .map_err(CertificateRejected::of_client)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        tls12_signature(message, cert, dss, Usage::Client).map_err(CertificateRejected::of_client)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = supported_key(cert, Usage::Client).map_err(CertificateRejected::of_client)?;
        verify_tls13_signature_with_raw_key(message, &key.into(), dss, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        schemes()
    }
}

/// Verifies the certificates of servers.
#[derive(Debug)]
pub(crate) struct ServerVerifier {
    /// `None` accepts all certificates. The server must still have the key of its certificate, as in Go.
    rules: Option<Rules>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerVerifier {
    pub(crate) const fn new(rules: Option<Rules>, provider: &CryptoProvider) -> Self {
        Self { rules, algorithms: provider.signature_verification_algorithms }
    }
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(rules) = &self.rules {
            let host = server_name.to_str();
            rules
                .check(end_entity, intermediates, Usage::Server, Some(&host), now)
                .map_err(CertificateRejected::of_server)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        tls12_signature(message, cert, dss, Usage::Server).map_err(CertificateRejected::of_server)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = supported_key(cert, Usage::Server).map_err(CertificateRejected::of_server)?;
        verify_tls13_signature_with_raw_key(message, &key.into(), dss, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        schemes()
    }
}

fn schemes() -> Vec<SignatureScheme> {
    SCHEMES.iter().map(|(scheme, _)| *scheme).collect()
}

/// Returns the `SubjectPublicKeyInfo` of a certificate, if such a key is supported.
fn supported_key(certificate: &[u8], sender: Usage) -> Result<Vec<u8>, CertificateRejected> {
    let key = parse(certificate, sender)?.key;
    key.check_supported().map_err(CertificateRejected::Signature)?;
    Ok(key.der)
}

/// Checks the signature of a TLS 1.2 handshake. rustls can only do this for certificates that webpki decodes.
fn tls12_signature(
    message: &[u8],
    certificate: &[u8],
    signed: &DigitallySignedStruct,
    sender: Usage,
) -> Result<HandshakeSignatureValid, CertificateRejected> {
    let known = SCHEMES.iter().find(|(scheme, _)| *scheme == signed.scheme);
    let (_, algorithm) = known.ok_or(CertificateRejected::Signature(SignatureError::Algorithm))?;
    let key = parse(certificate, sender)?.key;
    key.verify(*algorithm, message, signed.signature()).map_err(CertificateRejected::Signature)?;
    Ok(HandshakeSignatureValid::assertion())
}
