//! Feature gates that change how a member behaves towards balancers and networks.

use etcd_it::{Ctl, is_go_3_4};

use crate::single_member::SingleMember;

#[test]
fn a_member_does_not_serve_while_it_defragments_its_database() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: --feature-gates: 3.4 does not have them");
        return;
    }
    let lone = SingleMember::new();
    for (gate, expected) in [("false", 0), ("true", 1)] {
        let server = lone.start_with(&[&format!("--feature-gates=StopGRPCServiceOnDefrag={gate}")]);
        let _said = Ctl::ours(&[lone.spec.client_url()]).ok(&["defrag"]);
        let log = server.output();
        let changes: Vec<&str> =
            log.lines().filter(|line| line.contains("grpc service status changed")).collect();
        let stops = changes.iter().filter(|line| line.contains("NOT_SERVING")).count();
        assert_eq!(stops, expected, "{changes:?}");
        assert!(changes.last().is_none_or(|line| line.contains(r#""SERVING""#)), "{changes:?}");
        drop(server);
    }
}

#[test]
fn the_local_address_must_not_be_a_loopback_one() {
    if is_go_3_4() {
        return;
    }
    let lone = SingleMember::new();
    let server = lone.start_with(&["--feature-gates=SetMemberLocalAddr=true"]);
    assert!(server.output().contains("unable to set a member local address"));
}
