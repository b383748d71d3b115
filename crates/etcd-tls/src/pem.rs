//! Reads PEM files.

use std::fs;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::error::{LoadError, malformed};
use crate::options::Pair;
use crate::x509::{Certificate, KEY_ADVICE};

/// The maximum size of a file.
const LIMIT: u64 = 64 << 20;

/// One block of a PEM file.
pub(crate) struct Block {
    /// The words after `BEGIN`.
    pub(crate) label: String,
    pub(crate) der: Vec<u8>,
    is_encrypted: bool,
}

pub(crate) fn read(path: &Path) -> Result<Vec<u8>, LoadError> {
    let open = |cause| LoadError::Open { path: path.to_owned(), cause };
    let size = fs::metadata(path).map_err(open)?.len();
    if size > LIMIT {
        return Err(malformed(path, format_args!("the file is too large: {size} bytes")));
    }
    fs::read(path).map_err(open)
}

/// Returns the blocks of a file. Other text and damaged blocks are skipped. The readers of rustls would stop at
/// them, and know neither headers nor all labels.
///
/// # Source
/// Go `encoding/pem` `Decode`.
pub(crate) fn blocks(file: &[u8]) -> Vec<Block> {
    let text = String::from_utf8_lossy(file);
    let mut found = Vec::new();
    let mut open: Option<(&str, Vec<&str>)> = None;
    for line in text.lines().map(str::trim_ascii_end) {
        if let Some(rest) = line.strip_prefix("-----BEGIN ") {
            open = rest.strip_suffix("-----").map(|label| (label, Vec::new()));
        } else if let Some(rest) = line.strip_prefix("-----END ") {
            let closed = open.take().filter(|(label, _)| rest.strip_suffix("-----") == Some(label));
            found.extend(closed.and_then(|(label, lines)| decode(label, &lines)));
        } else if let Some((_, lines)) = &mut open {
            lines.push(line);
        }
    }
    found
}

fn decode(label: &str, lines: &[&str]) -> Option<Block> {
    let (headers, body) = lines.split_at(lines.iter().take_while(|line| line.contains(':')).count());
    let der = STANDARD.decode(body.concat().replace([' ', '\t', '\r'], "")).ok()?;
    let is_encrypted =
        label.starts_with("ENCRYPTED") || headers.iter().any(|line| line.contains("ENCRYPTED"));
    Some(Block { label: label.to_owned(), der, is_encrypted })
}

/// Returns the certificates of a file that is given as `--cert-file`, DER. There is at least one.
///
/// # Errors
/// If the file cannot be read, or has no certificate.
pub fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, LoadError> {
    let blocks = blocks(&read(path)?).into_iter().filter(|block| block.label == "CERTIFICATE");
    let found: Vec<_> = blocks.map(|block| CertificateDer::from(block.der)).collect();
    if found.is_empty() {
        return Err(LoadError::NoCertificate { path: path.to_owned() });
    }
    Ok(found)
}

/// Returns the first key of a file. Its content determines the format, because labels are often wrong.
fn key(path: &Path) -> Result<PrivateKeyDer<'static>, LoadError> {
    let is_key = |block: &Block| block.label == "PRIVATE KEY" || block.label.ends_with(" PRIVATE KEY");
    match blocks(&read(path)?).into_iter().find(is_key) {
        None => Err(LoadError::NoKey { path: path.to_owned() }),
        Some(block) if block.is_encrypted => Err(LoadError::EncryptedKey { path: path.to_owned() }),
        Some(block) => PrivateKeyDer::try_from(block.der)
            .map_err(|_| malformed(path, "tls: failed to parse private key")),
    }
}

/// Reads a certificate and its key, and checks that they belong together.
///
/// # Source
/// Go `crypto/tls/tls.go` `X509KeyPair`.
pub(crate) fn certified_key(pair: &Pair, provider: &CryptoProvider) -> Result<CertifiedKey, LoadError> {
    let chain = certificates(&pair.cert)?;
    let key = key(&pair.key)?;
    let leaf = Certificate::parse(&chain[0]).map_err(|error| malformed(&pair.cert, error))?;
    let unsupported = |reason| LoadError::UnsupportedKey { path: pair.key.clone(), reason };
    leaf.key.check_supported().map_err(|error| unsupported(error.to_string()))?;
    let signing = provider.key_provider.load_private_key(key);
    let signing =
        signing.map_err(|_| unsupported(format!("tls: failed to parse private key; {KEY_ADVICE}")))?;
    if signing.public_key().as_deref() != Some(leaf.key.der.as_slice()) {
        return Err(LoadError::KeyMismatch { cert: pair.cert.clone(), key: pair.key.clone() });
    }
    Ok(CertifiedKey::new(chain, signing))
}

/// Returns all revocation lists in the file. It is PEM, or one list in DER, the only format that etcd reads.
pub(crate) fn revocation_lists(path: &Path) -> Result<Vec<Vec<u8>>, LoadError> {
    let bytes = read(path)?;
    let lists = blocks(&bytes).into_iter().filter(|block| block.label == "X509 CRL");
    let found: Vec<_> = lists.map(|block| block.der).collect();
    // A damaged list must not be skipped: its certificates would be accepted again.
    let begin = b"BEGIN X509 CRL";
    if bytes.windows(begin.len()).filter(|window| window == begin).count() != found.len() {
        return Err(malformed(path, "a revocation list is damaged"));
    }
    Ok(if found.is_empty() { vec![bytes] } else { found })
}
