//! Stopping a member with a signal.

use etcd_it::Ended;
use etcd_testkit::Signal;

use crate::load::{connect, put_many};
use crate::single_member::SingleMember;

/// After its clean-up, Go's etcd ends with the signal that it received. Exit code 0 is correct too.
fn assert_graceful(ended: &Ended, signal: i32) {
    assert!(ended.code == Some(0) || ended.signal == Some(signal), "{ended:?}");
}

#[test]
fn sigterm_and_sigint_stop_a_member() {
    for (signal, number) in [(Signal::TERM, 15), (Signal::INT, 2)] {
        let lone = SingleMember::new();
        let runtime = etcd_it::runtime();
        let mut server = lone.start();
        server.wait_for_output("ready to serve client requests");
        put_many(&runtime, &[lone.spec.client_url()], "k", 50, 10);
        // An open connection of a client must not delay the end.
        let mut client = runtime.block_on(connect(&lone.spec.client_url()));
        runtime.block_on(client.get("k/0", None)).unwrap();
        server.signal(signal);
        assert_graceful(&server.wait(), number);

        let _server = lone.start();
        for key in 0..50 {
            let response = runtime.block_on(client.get(format!("k/{key}"), None)).unwrap();
            assert_eq!(response.kvs().len(), 1, "{key}");
        }
    }
}

#[test]
fn a_member_that_waits_for_its_cluster_can_be_stopped() {
    let lone = SingleMember::new();
    // Its ports stay reserved, so that no member of another test responds there.
    let mut other = SingleMember::new();
    other.spec.name = "infra1".to_owned();
    let arguments = lone.arguments_in(&[lone.spec.clone(), other.spec.clone()], "etcd-it");
    let server = etcd_it::Server::start(&lone.scratch, arguments);
    etcd_testkit::wait_until("its peer port to name both members", etcd_it::DEADLINE, || {
        let members = lone.probe().members().map_err(|error| error.to_string())?;
        if members.len() == 2 { Ok(()) } else { Err(format!("{members:?}")) }
    })
    .unwrap();
    server.signal(Signal::TERM);
    assert_graceful(&server.wait(), 15);
}
