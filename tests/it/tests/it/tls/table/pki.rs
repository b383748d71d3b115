//! Creates chains of certificates with `openssl`.
//!
//! A chain is a list of certificates from the root to the leaf. Each one is described by its differences from a
//! usual one, separated by `; `. By default it has a P-256 key, and is signed by the one before it. Only the first one
//! is trusted, and all others are sent.
//!
//! | words | meaning |
//! |---|---|
//! | `key=P-384`, `key=RSA:2048`, `key=ED25519` | the type of its key |
//! | `with=-sha512` | more arguments for `openssl x509` |
//! | `dates=past`, `dates=future` | it is not valid now |
//! | `cn=name` | its common name |
//! | `by=1` | the position of its issuer, which may be its own |
//! | `name-of=1`, `key-of=1` | it has the subject or the key of another position |
//! | `trusted=yes`, `sent=no` | whether it is in the trusted file, and in the handshake |
//! | `version=1` | it has no extensions |
//! | all others | an extension in the syntax of `openssl`; an empty value removes a usual one |

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};

use etcd_it::Scratch;

const USUAL_AUTHORITY: &str = "basicConstraints=critical,CA:TRUE; keyUsage=critical,keyCertSign";
const USUAL_LEAF: &str = "subjectAltName=IP:127.0.0.1";

/// The paths of the files of a chain.
#[derive(Debug, Clone)]
pub(super) struct Files {
    pub(super) trusted: String,
    /// The leaf, followed by the other certificates that are sent.
    pub(super) chain: String,
    /// Only the others, if there are any.
    pub(super) others: Option<String>,
    pub(super) key: String,
}

/// A directory for chains. They share their keys, because RSA keys take long to create.
#[derive(Default)]
pub(super) struct Pki {
    pub(super) scratch: Scratch,
    chains: Cell<usize>,
}

/// The description of one certificate.
struct Words<'a>(BTreeMap<&'a str, &'a str>);

impl<'a> Words<'a> {
    fn parse(usual: &'a str, own: &'a str) -> Self {
        let words = usual.split("; ").chain(own.split("; ")).filter(|word| !word.is_empty());
        Self(words.map(|word| word.split_once('=').expect(word)).collect())
    }

    fn take(&mut self, name: &str) -> Option<&'a str> {
        self.0.remove(name)
    }

    fn position(&mut self, name: &str) -> Option<usize> {
        self.take(name).map(|number| number.parse().unwrap())
    }

    fn flag(&mut self, name: &str, default: bool) -> bool {
        self.take(name).map_or(default, |value| value == "yes")
    }

    /// Returns the words that were not taken, as a file of extensions.
    fn extensions(&self) -> String {
        let present = self.0.iter().filter(|(_, value)| !value.is_empty());
        present.map(|(name, value)| format!("{name}={value}\n")).collect::<Vec<_>>().concat()
    }
}

/// The names of the files of a certificate.
struct Made {
    cert: String,
    key: String,
    subject: String,
}

impl Pki {
    /// Returns a root and a leaf without anything unusual.
    pub(super) fn usual(&self) -> Files {
        self.chain(&["", ""])
    }

    pub(super) fn chain(&self, certificates: &[&str]) -> Files {
        let number = self.chains.replace(self.chains.get() + 1);
        let mut made: Vec<Made> = Vec::new();
        let (mut trusted, mut sent) = (Vec::new(), Vec::new());
        for (position, own) in certificates.iter().enumerate() {
            let is_leaf = position + 1 == certificates.len();
            let mut words = Words::parse(if is_leaf { USUAL_LEAF } else { USUAL_AUTHORITY }, own);
            let (is_trusted, is_sent) =
                (words.flag("trusted", position == 0), words.flag("sent", is_leaf || position > 0));
            let new = self.certificate(number, &made, words);
            let text = read(&self.scratch.text(&new.cert));
            trusted.extend(is_trusted.then(|| text.clone()));
            sent.extend(is_sent.then_some(text));
            made.push(new);
        }
        sent.reverse();
        let write =
            |kind: &str, texts: &[String]| self.write(&format!("{number}-{kind}.pem"), &texts.concat());
        Files {
            trusted: write("trusted", &trusted),
            chain: write("chain", &sent),
            others: (sent.len() > 1).then(|| write("others", &sent[1..])),
            key: self.scratch.text(&made.last().unwrap().key),
        }
    }

    fn certificate(&self, chain: usize, earlier: &[Made], mut words: Words<'_>) -> Made {
        let position = earlier.len();
        let key = match words.position("key-of") {
            Some(other) => earlier[other].key.clone(),
            None => self.key(words.take("key").unwrap_or("P-256"), position),
        };
        let subject = match words.position("name-of") {
            Some(other) => earlier[other].subject.clone(),
            None => format!("/O=chain{chain}/OU={position}/CN={}", words.take("cn").unwrap_or("etcd")),
        };
        let issuer = earlier.get(words.position("by").unwrap_or_else(|| position.saturating_sub(1)));
        let (dates, more) = (words.take("dates"), words.take("with").unwrap_or_default());
        let extensions = if words.take("version").is_some() { "" } else { "-extfile extensions" };
        self.write("extensions", &words.extensions());
        let cert = format!("{chain}-{position}.crt");
        let common = format!("-subj {subject} {extensions} -out {cert} {more}");
        match (dates, issuer) {
            (Some(dates), _) => self.dated(dates, &key, issuer, &common),
            (None, None) => self.openssl(&format!("x509 -new -key {key} {common}")),
            (None, Some(Made { cert: ca, key: ca_key, .. })) => {
                self.openssl(&format!("x509 -new -force_pubkey {key}.pub -CA {ca} -CAkey {ca_key} {common}"));
            }
        }
        Made { cert, key, subject }
    }

    /// Signs with `openssl ca`, the only command of OpenSSL 3.0 that takes dates.
    fn dated(&self, dates: &str, key: &str, issuer: Option<&Made>, common: &str) {
        self.write("index", "");
        self.write(
            "ca.cnf",
            "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\n\
             policy=any\n[any]\nO=optional\nOU=optional\nCN=optional\n",
        );
        let subject = common.split(' ').nth(1).unwrap();
        self.openssl(&format!("req -new -key {key} -subj {subject} -out request"));
        let signer = match issuer {
            Some(issuer) => format!("-cert {} -keyfile {}", issuer.cert, issuer.key),
            None => format!("-selfsign -keyfile {key}"),
        };
        let year = if dates == "past" { 2001 } else { 2201 };
        let dates = format!("-startdate {year}0101000000Z -enddate {year}0201000000Z");
        self.openssl(&format!("ca -batch -notext -config ca.cnf -in request {signer} {dates} {common}"));
    }

    /// Returns the file of a key. Its public key is in the same file with `.pub`.
    fn key(&self, kind: &str, position: usize) -> String {
        let file = format!("{}-{position}.key", kind.replace(':', "-"));
        if !self.scratch.join(&file).exists() {
            let algorithm = match kind.split(':').collect::<Vec<_>>()[..] {
                [rsa, bits] => format!("{rsa} -pkeyopt rsa_keygen_bits:{bits}"),
                [rsa, bits, option, value] => {
                    format!("{rsa} -pkeyopt rsa_keygen_bits:{bits} -pkeyopt rsa_keygen_{option}:{value}")
                }
                _ if kind.starts_with("ED") => kind.to_owned(),
                _ => format!("EC -pkeyopt ec_paramgen_curve:{kind}"),
            };
            self.openssl(&format!("genpkey -algorithm {algorithm} -out {file}"));
            self.openssl(&format!("pkey -in {file} -pubout -out {file}.pub"));
        }
        file
    }

    /// Runs `openssl` in the directory. The arguments are separated by spaces.
    pub(super) fn openssl(&self, arguments: &str) {
        let mut command = Command::new("openssl");
        command.args(arguments.split_whitespace()).current_dir(self.scratch.path()).stdin(Stdio::null());
        let output = command.output().unwrap();
        assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// Writes a file, and returns its path.
    pub(super) fn write(&self, name: &str, text: &str) -> String {
        std::fs::write(self.scratch.join(name), text).unwrap();
        self.scratch.text(name)
    }
}

pub(super) fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(path)).expect(path)
}
