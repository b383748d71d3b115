//! A decoded certificate.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use x509_parser::asn1_rs::{FromDer as _, Tag};
use x509_parser::certificate::X509Certificate;
use x509_parser::oid_registry::OID_X509_COMMON_NAME;
use x509_parser::x509::X509Version;

use super::der;
use super::error::{Malformed, VerifyError};
use super::extensions::Extensions;
use super::signature::{Algorithm, PublicKey, SignatureError};

/// The fields of a certificate. Decoding does not verify anything.
#[derive(Debug)]
pub(crate) struct Certificate {
    /// The part that the issuer has signed, DER.
    pub(super) signed: Vec<u8>,
    pub(super) signature: Vec<u8>,
    algorithm: Result<Algorithm, SignatureError>,
    /// Versions 1 and 2 have no extensions.
    has_version_3: bool,
    /// The serial number, without leading zeros.
    pub(crate) serial: Vec<u8>,
    /// The issuer's name, DER.
    pub(super) issuer: Vec<u8>,
    /// The subject's name, DER.
    pub(crate) subject: Vec<u8>,
    pub(crate) common_name: Option<String>,
    /// The first and the last second of the validity, since 1970.
    validity: (i64, i64),
    pub(crate) key: PublicKey,
    pub(crate) extensions: Extensions,
}

/// Returns the common name of the subject. If there are several, the last one counts, as in Go. `None` if
/// there is no common name, or the certificate cannot be decoded.
pub fn common_name(certificate: &[u8]) -> Option<String> {
    Certificate::parse(certificate).ok()?.common_name
}

/// Returns the end of a certificate's validity, or `None` if the certificate cannot be decoded.
pub fn not_after(certificate: &[u8]) -> Option<SystemTime> {
    Some(Certificate::parse(certificate).ok()?.not_after())
}

impl Certificate {
    /// # Source
    /// Go `crypto/x509/parser.go` `ParseCertificate`.
    pub(crate) fn parse(der: &[u8]) -> Result<Self, Malformed> {
        let (rest, parsed) =
            X509Certificate::from_der(der).map_err(|_| Malformed("malformed certificate"))?;
        let fields = &parsed.tbs_certificate;
        for (is_wrong, reason) in [
            (!rest.is_empty(), "trailing data"),
            (fields.version.0 > X509Version::V3.0, "invalid version"),
            (fields.raw_serial().first().is_none_or(|first| *first >= 0x80), "negative serial number"),
            (
                fields.signature != parsed.signature_algorithm,
                "inner and outer signature algorithm identifiers don't match",
            ),
            (parsed.signature_value.unused_bits != 0, "malformed signature"),
        ] {
            if is_wrong {
                return Err(Malformed(reason));
            }
        }
        last_common_name(fields.issuer.as_raw())?;
        let has_version_3 = fields.version == X509Version::V3;
        Ok(Self {
            signed: fields.as_ref().to_vec(),
            signature: parsed.signature_value.data.to_vec(),
            algorithm: Algorithm::of_certificate(&fields.signature),
            has_version_3,
            serial: strip_leading_zeros(fields.raw_serial()).to_vec(),
            issuer: fields.issuer.as_raw().to_vec(),
            subject: fields.subject.as_raw().to_vec(),
            common_name: last_common_name(fields.subject.as_raw())?,
            validity: (fields.validity.not_before.timestamp(), fields.validity.not_after.timestamp()),
            key: PublicKey::parse(&fields.subject_pki)?,
            extensions: Extensions::parse(if has_version_3 { fields.extensions() } else { &[] })?,
        })
    }

    pub(crate) fn not_before(&self) -> SystemTime {
        time(self.validity.0)
    }

    pub(crate) fn not_after(&self) -> SystemTime {
        time(self.validity.1)
    }

    /// Checks what is required at each place in a chain. `now` is in seconds since 1970.
    pub(super) fn check_usable(&self, now: i64) -> Result<(), VerifyError> {
        match self.validity {
            _ if self.extensions.has_unhandled_critical => Err(VerifyError::CriticalExtension),
            (limit, _) if now < limit => Err(VerifyError::NotYetValid { now, limit }),
            (_, limit) if now > limit => Err(VerifyError::Expired { now, limit }),
            _ => Ok(()),
        }
    }

    /// Checks that `issuer` may sign certificates, and has signed this one.
    ///
    /// # Source
    /// Go `crypto/x509/x509.go` `CheckSignatureFrom`.
    pub(super) fn check_signature_from(&self, issuer: &Self) -> Result<(), SignatureError> {
        let is_authority = issuer.extensions.is_ca || !issuer.has_version_3;
        if !is_authority || issuer.extensions.forbids_signing {
            return Err(SignatureError::NotAuthority);
        }
        issuer.key.verify(self.algorithm?, &self.signed, &self.signature)
    }
}

/// Removes leading zeros, because serial numbers are compared as numbers.
pub(crate) fn strip_leading_zeros(serial: &[u8]) -> &[u8] {
    let zeros = serial.iter().take_while(|byte| **byte == 0).count();
    &serial[zeros..]
}

fn time(unix: i64) -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(u64::try_from(unix).unwrap_or(0))
}

/// Checks that all attributes of a name (DER) are valid texts, and returns its last common name. The name becomes a
/// user, so all of it is read here: `x509-parser` ends at the first part that it cannot decode.
fn last_common_name(name: &[u8]) -> Result<Option<String>, Malformed> {
    const INVALID: Malformed = Malformed("invalid RDNSequence");
    let inside =
        |expected: u8, (tag, content)| der::elements(content).filter(|_| tag == expected).ok_or(INVALID);
    let mut last = None;
    for part in der::sequence(name).ok_or(INVALID)? {
        for attribute in inside(der::SET, part)? {
            let [(der::OID, kind), value, ..] = inside(der::SEQUENCE, attribute)?[..] else {
                return Err(INVALID);
            };
            let text = text(value).ok_or(Malformed("invalid RDNSequence: invalid attribute value"))?;
            if kind == OID_X509_COMMON_NAME.as_bytes() {
                last = Some(text);
            }
        }
    }
    Ok(last)
}

fn text((tag, data): der::Element<'_>) -> Option<String> {
    let only = |is_allowed: fn(u8) -> bool| {
        der::ascii(data).filter(|text| text.bytes().all(is_allowed)).map(str::to_owned)
    };
    // The byte also has the class and the form, which are zero for all these types.
    match Tag(tag.into()) {
        Tag::Utf8String => String::from_utf8(data.to_vec()).ok(),
        // Go adds `*` and `&` to the characters of the standard.
        Tag::PrintableString => {
            only(|byte| byte.is_ascii_alphanumeric() || b" '()+,-./:=?*&".contains(&byte))
        }
        Tag::NumericString => only(|byte| byte.is_ascii_digit() || byte == b' '),
        Tag::Ia5String => only(|_| true),
        // Go reads these as Latin-1.
        Tag::T61String => Some(data.iter().copied().map(char::from).collect()),
        Tag::BmpString => {
            let (units, []) = data.strip_suffix(&[0, 0]).unwrap_or(data).as_chunks::<2>() else {
                return None;
            };
            let character = |unit: &[u8; 2]| match u16::from_be_bytes(*unit) {
                0xfdd0..=0xfdef | 0xfffe.. => None,
                unit => char::from_u32(unit.into()),
            };
            units.iter().map(character).collect()
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn element(tag: u8, content: &[u8]) -> Vec<u8> {
        [&[tag, content.len() as u8], content].concat()
    }

    fn part(common_name: &str) -> Vec<u8> {
        let fields =
            [element(der::OID, OID_X509_COMMON_NAME.as_bytes()), element(0x0c, common_name.as_bytes())];
        element(der::SET, &element(der::SEQUENCE, &fields.concat()))
    }

    /// Go 1.26 `crypto/x509/parser.go` `parseName`.
    #[test]
    fn all_parts_of_a_name_are_read() {
        let find = |parts: &[Vec<u8>]| last_common_name(&element(der::SEQUENCE, &parts.concat())).ok();
        assert_eq!(find(&[]), Some(None));
        assert_eq!(find(&[part("a"), part("b")]), Some(Some("b".to_owned())));
        assert_eq!(find(&[element(der::SET, &[]), part("a")]), Some(Some("a".to_owned())));
        assert_eq!(find(&[part("a"), element(der::SEQUENCE, &[])]), None);
    }
}
