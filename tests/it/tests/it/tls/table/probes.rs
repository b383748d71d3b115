//! Handshakes of `openssl` with a member and with `etcdctl`.

use std::fs::File;
use std::io::Write as _;
use std::process::{Child, Command, Stdio};

use etcd_it::{Ctl, DEADLINE, Server};
use etcd_testkit::{reserve_ports, wait_until};

use super::Verdict;
use super::pki::{Files, Pki, read};
use crate::single_member::SingleMember;

/// Lets `openssl` use weak keys and signatures, so that only the other side refuses.
const NO_LIMITS: [&str; 2] = ["-cipher", "ALL:@SECLEVEL=0"];

/// The output of `openssl s_server` if the client has refused its certificate.
pub(super) const ALERT: &[&str] = &["alert number"];

/// The output of `openssl s_server` if it has nothing in common with the client.
pub(super) const MISMATCH: &[&str] = &["no shared", "no suitable", "unsupported protocol"];

/// Returns `openssl s_client` or `s_server` with the certificates of a chain.
fn openssl(role: &str, files: Option<&Files>) -> Command {
    let mut command = Command::new("openssl");
    command.arg(role).args(NO_LIMITS).args(["-no-CAfile", "-no-CApath", "-no-CAstore"]);
    if let Some(files) = files {
        command.args(["-cert", &files.chain, "-key", &files.key]);
        command.args(files.others.iter().flat_map(|others| ["-cert_chain", others]));
    }
    command
}

/// Sends a request with `openssl s_client`, and returns its output. `arguments` are separated by spaces.
pub(super) fn request(port: u16, files: Option<&Files>, arguments: &str) -> String {
    let mut command = openssl("s_client", files);
    command.args(["-connect", &format!("127.0.0.1:{port}"), "-brief", "-ign_eof"]);
    command.args(arguments.split_whitespace());
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // It may end without reading its input.
    let _unread = child.stdin.take().unwrap().write_all(b"GET /version HTTP/1.0\r\n\r\n");
    let output = child.wait_with_output().unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

/// Checks the verdict of both ports of a member.
pub(super) fn check_ports(
    (lone, server): &(SingleMember, Server),
    files: Option<&Files>,
    arguments: &str,
    verdict: Verdict,
) -> Result<(), String> {
    for (name, port) in [("client", lone.spec.client_port), ("peer", lone.spec.peer_port)] {
        check_port(server, port, files, arguments, verdict)
            .map_err(|error| format!("{name} port {arguments}: {error}"))?;
    }
    Ok(())
}

/// Checks the verdict of one port. A refusal only counts if the member logs its reason.
pub(super) fn check_port(
    server: &Server,
    port: u16,
    files: Option<&Files>,
    arguments: &str,
    verdict: Verdict,
) -> Result<(), String> {
    let before = server.stderr().len();
    let said = request(port, files, arguments);
    match (verdict.reason(), said.contains("\"etcdserver\"")) {
        (None, true) => Ok(()),
        (None, false) => Err(format!("refused: {said} {}", &server.stderr()[before..])),
        (Some(_), true) => Err("accepted".to_owned()),
        (Some(reason), false) => {
            let logged = wait_until("the refusal in the log", DEADLINE, || {
                let log = server.stderr();
                let is_whole = |line: &&str| line.contains("rejected connection") && line.ends_with('\n');
                log[before..]
                    .split_inclusive('\n')
                    .find(is_whole)
                    .map(str::to_owned)
                    .ok_or_else(|| said.clone())
            });
            let line = logged.map_err(|error| error.to_string())?;
            if line.contains(reason) {
                Ok(())
            } else {
                Err(format!("another reason than {reason:?}: {line}"))
            }
        }
    }
}

/// A process that is killed when this is dropped.
struct Killed(Child);

impl Drop for Killed {
    fn drop(&mut self) {
        // An error means that it has ended already.
        let _ended = self.0.kill();
        let _collected = self.0.wait();
    }
}

/// Checks the verdict of `etcdctl` about `openssl s_server` at `host`. A refusal only counts if the server prints one
/// of the texts in `signs`.
pub(super) fn check_etcdctl(
    pki: &Pki,
    files: &Files,
    host: &str,
    arguments: &str,
    verdict: Verdict,
    signs: &[&str],
) -> Result<(), String> {
    let port = reserve_ports(1).unwrap().remove(0);
    let log = pki.write("s_server.log", "");
    let output = File::options().append(true).open(&log).unwrap();
    let mut command = openssl("s_server", Some(files));
    command.args(["-accept", &format!("127.0.0.1:{}", port.get()), "-alpn", "h2", "-naccept", "1", "-rev"]);
    command.args(arguments.split_whitespace()).stdin(Stdio::null()).stdout(Stdio::null()).stderr(output);
    let mut server = Killed(command.spawn().unwrap());
    // It tries again until the server listens.
    let ctl = Ctl::ours(&[format!("https://{host}:{}", port.get())]);
    let _client = ctl.spawn(&["--cacert", &files.trusted, "get", "a"]);
    let said = wait_until("the end of the handshake", DEADLINE, || {
        let has_ended = server.0.try_wait().unwrap().is_some();
        let said = read(&log);
        if has_ended || said.contains("CONNECTION ESTABLISHED") { Ok(said) } else { Err(said) }
    });
    let said = said.map_err(|error| format!("etcdctl: {error}"))?;
    let is_refused = signs.iter().any(|sign| said.contains(sign));
    match verdict.reason() {
        None if said.contains("CONNECTION ESTABLISHED") => Ok(()),
        Some(_) if is_refused && !said.contains("CONNECTION ESTABLISHED") => Ok(()),
        _ => Err(format!("etcdctl {arguments}: not {verdict:?}: {said}")),
    }
}
