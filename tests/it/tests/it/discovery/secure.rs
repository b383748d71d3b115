//! Discovery services with TLS: v2 over HTTPS, and v3 over gRPC with a user.

use etcd_it::{Ctl, Server, is_go_3_4};
use etcd_testkit::{CertFiles, Certificates, Leaf};

use super::Hosts;
use crate::single_member::SingleMember;
use crate::tls::material::{Curl, Material, certificates, secure_member, start, text};

const PASSWORD: &str = "s3cret-of-the-finder";

/// A member of this server that requires client certificates.
struct SecureService {
    lone: SingleMember,
    material: Material,
    files: Certificates,
    _server: Server,
}

impl SecureService {
    /// Returns `None` if the server to test has no flags for certificates.
    fn start() -> Option<Self> {
        if is_go_3_4() {
            eprintln!("NOT TESTED: discovery over TLS: 3.4 has no flags for certificates");
            return None;
        }
        let (lone, material) = secure_member();
        let files = certificates(&lone.spec).clone();
        let server = start(&lone, &[]);
        Some(Self { lone, material, files, _server: server })
    }

    /// Returns `--discovery-cacert` and the flags for this client certificate.
    fn flags(&self, shown: &CertFiles) -> [String; 3] {
        [
            format!("--discovery-cacert={}", text(&self.files.client_ca)),
            format!("--discovery-cert={}", text(&shown.cert)),
            format!("--discovery-key={}", text(&shown.key)),
        ]
    }
}

fn words(flags: &[String]) -> Vec<&str> {
    flags.iter().map(String::as_str).collect()
}

#[test]
fn an_https_url_with_certificates_on_both_sides() {
    let Some(service) = SecureService::start() else { return };
    let Some(curl) = Curl::trusting(&service.files.client_ca) else { return };
    let curl = curl.showing(&service.files.user);
    let sized = |token: &str, size: &str| {
        let url = format!("{}/v2/keys/discovery/{token}", service.lone.spec.client_url());
        let value = format!("value={size}");
        let key = format!("{url}/_config/size");
        let said = curl.get(&key, &["-X", "PUT", "-d", &value]).unwrap();
        assert!(said.starts_with("{\"action\":\"set\""), "{said}");
        format!("--discovery={url}")
    };
    let discovery = sized("three", "3");
    let flags = service.flags(&service.files.user);
    let flags = [&[discovery.as_str()][..], &words(&flags)].concat();
    let hosts = Hosts::new(3);
    let _servers = hosts.start_all(&flags);
    hosts.assert_one_cluster();
    let additional = Hosts::new(1);
    additional.assert_refused(0, &flags, "etcd: discovery cluster is full", &[]);

    // If one side does not trust the other, the member logs the reason and tries again. (In TLS 1.3, the
    // service may close the connection before the member has read the reason.)
    let discovery = sized("one", "1");
    let shows = service.flags(&service.files.user);
    for (flags, reason) in [
        (&shows[1..], "x509: certificate signed by unknown authority"),
        (&shows[..1], "failed to get from discovery server"),
    ] {
        let mut server = additional.start(0, &[&[discovery.as_str()][..], &words(flags)].concat());
        server.wait_for_output("cluster status check: error connecting to https://127.0.0.1:");
        server.wait_for_output("retrying in 2s");
        assert!(server.output().contains(reason), "{reason}: {}", server.output());
        assert!(server.is_running());
    }
    let careless =
        [&[discovery.as_str(), "--discovery-insecure-skip-tls-verify"][..], &words(&shows[1..])].concat();
    let mut server = additional.start(0, &careless);
    additional.wait_for_health(0, &mut server);
}

#[test]
fn v3_with_certificates_and_a_user() {
    let Some(service) = SecureService::start() else { return };
    let url = service.lone.spec.client_url();
    let Some(ctl) = Ctl::new(&[&url]) else { return };
    let nobody = service.material.client("nobody", &Leaf { common_name: "nobody", ..Leaf::default() });
    let (ca, cert, key) = (text(&service.files.client_ca), text(&nobody.cert), text(&nobody.key));
    let run = |command: &str| {
        let command: Vec<&str> = command.split(' ').collect();
        let said = ctl.ok(&[&["--cacert", &ca, "--cert", &cert, "--key", &key], &command[..]].concat());
        assert!(!said.contains("Error"), "{said}");
    };
    for command in [
        "put /_etcd/registry/t3/_config/size 3",
        "put /_etcd/registry/others/_config/size 1",
        "user add root:r00t",
        "user grant-role root root",
        &format!("user add finder:{PASSWORD}"),
        "role add finding",
        "role grant-permission finding --prefix=true readwrite /_etcd/registry/t3/",
        "user grant-role finder finding",
        "auth enable",
    ] {
        run(command);
    }

    // The permission comes from the user and not from the certificate.
    let endpoint = format!("--discovery-endpoints={}", url.trim_start_matches("https://"));
    let tls = service.flags(&nobody);
    let flags = |more: &[&str]| {
        let fixed = [&[endpoint.as_str()][..], &words(&tls), more].concat();
        fixed.into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    let additional = Hosts::new(1);
    for (more, reason) in [
        (&["--discovery-token=t3"][..], "permission denied"),
        (
            &["--discovery-token=t3", "--discovery-user=finder", "--discovery-password=wrong"],
            "authentication failed, invalid user ID or password",
        ),
        (
            &["--discovery-token=others", "--discovery-user=finder", "--discovery-password", PASSWORD],
            "permission denied",
        ),
    ] {
        let line = "etcd: failed to join discovery cluster (etcdserver: ";
        let ended = additional.assert_refused(
            0,
            &words(&flags(more)),
            line,
            &[reason, "check --discovery-user and --discovery-password"],
        );
        assert!(!ended.stderr.contains(PASSWORD) && !ended.stderr.contains("wrong"), "{}", ended.stderr);
    }

    let hosts = Hosts::new(3);
    let user = format!("--discovery-user=finder:{PASSWORD}");
    let apart = ["--discovery-token=t3", "--discovery-user=finder", "--discovery-password", PASSWORD];
    let together = ["--discovery-token=t3", &user];
    let mut servers = [
        hosts.start(0, &words(&flags(&apart))),
        hosts.start(1, &words(&flags(&apart))),
        hosts.start(2, &words(&flags(&together))),
    ];
    for (index, server) in servers.iter_mut().enumerate() {
        hosts.wait_for_health(index, server);
        assert!(!server.output().contains(PASSWORD), "{}", server.output());
    }
    hosts.assert_one_cluster();
}
