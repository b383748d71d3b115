//! A single member on reserved ports.

use std::path::Path;
use std::time::Duration;

use etcd_it::{DEADLINE, Scratch, Server};
use etcd_testkit::{MemberSpec, Probe, ReservedPort, Security, reserve_ports, wait_until};

/// Maximum time for a response of the member. It is long, because some requests are sent only once.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// Name, ports and directory of a cluster with one member. Its ports stay reserved until this is dropped.
pub(crate) struct SingleMember {
    pub(crate) scratch: Scratch,
    pub(crate) spec: MemberSpec,
    _ports: Vec<ReservedPort>,
}

impl SingleMember {
    pub(crate) fn new() -> Self {
        let scratch = Scratch::new();
        let ports = reserve_ports(2).unwrap();
        let spec = MemberSpec {
            name: "infra0".to_owned(),
            client_port: ports[0].get(),
            peer_port: ports[1].get(),
            data_dir: scratch.join("data"),
            security: Security::Plain,
        };
        Self { scratch, spec, _ports: ports }
    }

    /// Returns the flags of a cluster that has only this member.
    pub(crate) fn arguments(&self) -> Vec<String> {
        self.arguments_in(std::slice::from_ref(&self.spec), "etcd-it")
    }

    /// Returns the flags of this member in the cluster `members`.
    pub(crate) fn arguments_in(&self, members: &[MemberSpec], token: &str) -> Vec<String> {
        let arguments = self.spec.arguments(members, token);
        arguments.into_iter().map(|word| word.into_string().unwrap()).collect()
    }

    /// Returns the flags, followed by `more`. If a flag is set twice, the last value is used.
    pub(crate) fn with(&self, more: &[&str]) -> Vec<String> {
        let mut arguments = self.arguments();
        arguments.extend(more.iter().map(|word| (*word).to_owned()));
        arguments
    }

    pub(crate) fn start(&self) -> Server {
        self.start_with(&[])
    }

    pub(crate) fn start_with(&self, more: &[&str]) -> Server {
        let mut server = Server::start(&self.scratch, self.with(more));
        self.wait_for_health(&mut server);
        server
    }

    /// Starts the member with another program.
    pub(crate) fn start_program(&self, program: &Path) -> Server {
        self.start_program_with(program, &[])
    }

    pub(crate) fn start_program_with(&self, program: &Path, more: &[&str]) -> Server {
        let mut server = Server::start_program(program, &self.scratch, self.with(more), &[]);
        self.wait_for_health(&mut server);
        server
    }

    pub(crate) fn wait_for_health(&self, server: &mut Server) {
        let healthy = wait_until("the member to be healthy", DEADLINE, || {
            // A member that has ended will never be healthy.
            if !server.is_running() {
                return Ok(false);
            }
            // The member sets the cluster version soon after its start. Many responses depend on it.
            match (self.probe().health(), self.probe().version()) {
                (Ok(true), Ok(version)) if version.cluster != "not_decided" => Ok(true),
                other => Err(format!("{other:?}")),
            }
        });
        assert!(matches!(healthy, Ok(true)), "not healthy: {healthy:?}\n{}", server.output());
    }

    pub(crate) fn probe(&self) -> Probe {
        Probe::with_timeout(&self.spec, RESPONSE_TIMEOUT)
    }
}
