//! The subcommands that forward clients to a cluster.

mod gateway;
pub(crate) mod grpc;
mod leasing;
mod setup;

use std::path::Path;

use etcd_it::{DEADLINE, Scratch, Server, server};
use etcd_testkit::{Metrics, ReservedPort, reserve_ports, wait_until};

/// A running proxy on a reserved port.
pub(crate) struct Proxy {
    server: Server,
    port: ReservedPort,
    _scratch: Scratch,
}

impl Proxy {
    /// Starts `etcd <kind> start` with these flags, and waits until it prints `ready`.
    fn start(kind: &str, more: &[String], ready: &str) -> Self {
        Self::start_program(&server(), kind, more, ready)
    }

    /// Does the same with another program. `ADDRESS` in a flag is replaced by the address of the proxy.
    fn start_program(program: &Path, kind: &str, more: &[String], ready: &str) -> Self {
        let scratch = Scratch::new();
        let port = reserve_ports(1).unwrap().remove(0);
        let address = format!("--listen-addr=127.0.0.1:{}", port.get());
        let arguments = [kind.to_owned(), "start".to_owned(), address].into_iter();
        let own = format!("127.0.0.1:{}", port.get());
        let arguments = arguments.chain(more.iter().map(|flag| flag.replace("ADDRESS", &own)));
        let mut server = Server::start_program(program, &scratch, arguments, &[]);
        server.wait_for_output(ready);
        Self { server, port, _scratch: scratch }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port.get())
    }

    /// Returns an HTTP page of the proxy.
    fn page(&self, path: &str) -> String {
        let mut response = ureq::get(format!("{}{path}", self.url())).call().unwrap();
        response.body_mut().read_to_string().unwrap()
    }

    fn metric(&self, name: &str) -> f64 {
        Metrics::new(self.page("/proxy/metrics")).sum(name)
    }

    fn wait_for_metric(&self, name: &str, expected: f64) {
        let reached = wait_until(name, DEADLINE, || {
            let now = self.metric(name);
            if now == expected { Ok(()) } else { Err(now.to_string()) }
        });
        reached.unwrap_or_else(|error| panic!("{error}"));
    }
}
