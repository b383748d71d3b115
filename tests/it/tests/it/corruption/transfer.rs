//! Anybody who reaches a peer port can ask for a repair. That must not give them the database.

use std::io::ErrorKind;
use std::net::TcpListener;

use etcd_it::Ctl;
use etcd_membership::{ClusterId, MemberId, Timeline};
use etcd_recovery::Request;
use etcd_testkit::MemberSpec;

use super::damage::Outcome;
use super::round::Round;
use super::trial::{NO_SCRUB, Trial};

const DONOR: usize = 0;
const VICTIM: usize = 2;

#[test]
fn a_database_only_goes_to_the_registered_url_of_a_member() {
    let Some(mut trial) = Trial::start(&[NO_SCRUB]) else { return };
    let round = Round::begin(&mut trial, VICTIM);
    let [donor, victim] = [DONOR, VICTIM].map(|index| trial.load.cluster.member(index).spec().clone());
    let members = Ctl::ours(&[donor.client_url()]).json(&["member", "list"]);
    let request = Request {
        cluster_id: ClusterId::new(members["header"]["cluster_id"].as_u64().unwrap()),
        member_id: MemberId::new(round.ids[VICTIM]),
        timeline: Timeline::default(),
        mark: 0,
        ticket: 1,
    };
    let stranger = TcpListener::bind("127.0.0.1:0").unwrap();
    let ask = |request: &Request| ask(&donor, request, &stranger);
    for (request, refusal) in [
        (Request { member_id: MemberId::new(7), ..request }, "unknown_member"),
        (Request { cluster_id: ClusterId::new(7), ..request }, "other_history"),
    ] {
        assert_eq!(ask(&request), (409, format!("\"{refusal}\"")));
    }

    // A member that is connected needs no database. For a stopped one, the transfer fails, and the log has its URL.
    let wait_for = |trial: &Trial, wanted: (u16, &str)| {
        trial.wait(&format!("the response {wanted:?}"), |_| {
            let (status, body) = ask(&request);
            assert!(body.len() < 100, "the response has {} bytes", body.len());
            if (status, body.as_str()) == wanted { Ok(()) } else { Err(format!("{status} {body}")) }
        });
    };
    wait_for(&trial, (409, "\"running\""));
    trial.kill(VICTIM);
    wait_for(&trial, (202, ""));
    let failure = trial.wait("the end of the transfer", |_| {
        let output = round.output(DONOR);
        let line =
            output.lines().find(|line| line.contains("failed to send the database") && line.ends_with('}'));
        line.map(str::to_owned).ok_or_else(|| output.clone())
    });
    assert!(failure.contains(&format!(r#""url":"{}""#, victim.peer_url())), "{failure}");
    stranger.set_nonblocking(true).unwrap();
    assert_eq!(stranger.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    trial.launch(VICTIM);
    round.heal(&mut trial, Outcome::Harmless);
    trial.judge();
}

/// Asks with the headers by which a member says that it has the URL of `stranger`. Returns the status and the body of the
/// response.
fn ask(donor: &MemberSpec, request: &Request, stranger: &TcpListener) -> (u16, String) {
    let post = ureq::post(format!("{}/repair/request", donor.peer_url()))
        .header("X-Server-From", request.member_id.to_string())
        .header("X-PeerURLs", format!("http://{}", stranger.local_addr().unwrap()));
    let post = post.config().http_status_as_error(false).build();
    let mut response = post.send(serde_json::to_string(request).unwrap()).unwrap();
    (response.status().as_u16(), response.body_mut().read_to_string().unwrap())
}
