//! Certificates for `--auto-tls`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::time::SystemTime;

use super::material::{DAY, handshake, tls};
use crate::Options;
use crate::auto::{AutoError, ensure};
use crate::pem::certificates;
use crate::x509::{Certificate, check_hostname};

fn hosts(hosts: &[&str]) -> Vec<String> {
    hosts.iter().map(|host| (*host).to_owned()).collect()
}

#[tokio::test]
async fn a_certificate_is_created_once_and_can_be_used() {
    let scratch = tempfile::tempdir().unwrap();
    let directory = scratch.path().join("fixtures/client");
    let now = SystemTime::now();
    let names = hosts(&["127.0.0.1", "::1", "localhost", "127.0.0.1"]);
    let pair = ensure(&directory, &names, 2, now).unwrap();
    let mode = |path: &std::path::Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode(&directory), mode(&pair.key), mode(&pair.cert)), (0o700, 0o600, 0o644));
    assert_eq!(mode(&scratch.path().join("fixtures")), 0o700);

    let leaf = Certificate::parse(&certificates(&pair.cert).unwrap()[0]).unwrap();
    assert_eq!(leaf.not_after().duration_since(leaf.not_before()).unwrap(), 2 * 365 * DAY);
    let other = check_hostname(&leaf, "10.0.0.1").unwrap_err().to_string();
    assert_eq!(other, "x509: certificate is valid for 127.0.0.1, ::1, not 10.0.0.1");
    assert_eq!(leaf.extensions.alt_names.dns, ["localhost"]);
    assert_eq!(leaf.common_name, None);

    let before = fs::read(&pair.cert).unwrap();
    assert_eq!(ensure(&directory, &names, 1, now + 100 * DAY).unwrap(), pair);
    assert_eq!(fs::read(&pair.cert).unwrap(), before, "reused");

    let server = tls(Options { server: Some(pair.clone()), ..Options::default() });
    let pins = tls(Options { trusted_ca: Some(pair.cert), ..Options::default() });
    assert_eq!(handshake(&server, &pins, "localhost").await, (Ok(()), Ok(())));
}

#[test]
fn a_certificate_is_replaced_if_it_expires_or_cannot_be_used() {
    let scratch = tempfile::tempdir().unwrap();
    let now = SystemTime::now();
    let names = hosts(&["127.0.0.1"]);
    let pair = ensure(scratch.path(), &names, 1, now).unwrap();
    let read = || fs::read(&pair.cert).unwrap();
    let replaced = |hosts: &[String], now: SystemTime| {
        let before = read();
        ensure(scratch.path(), hosts, 1, now).unwrap();
        read() != before
    };
    assert!(!replaced(&names, now + 334 * DAY));
    assert!(replaced(&names, now + 336 * DAY), "30 days before it expires");
    assert!(replaced(&hosts(&["127.0.0.2"]), now));
    assert!(!replaced(&hosts(&["127.0.0.2"]), now));
    fs::remove_file(&pair.key).unwrap();
    assert!(replaced(&names, now));
    fs::write(&pair.cert, "rubbish").unwrap();
    assert!(replaced(&names, now));
    assert!(matches!(ensure(scratch.path(), &names, 0, now), Err(AutoError::Validity)));
    ensure(scratch.path(), &hosts(&["a.test"]), u64::MAX, now).unwrap();
}
