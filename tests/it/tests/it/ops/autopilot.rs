//! An operator can see the state of the autopilot: in `etcdctl explain`, the console, the log, metrics and `/readyz`.

use etcd_it::{Browser, Ctl, DEADLINE, Server, is_go_3_4};
use etcd_testkit::{Probe, Readiness, Signal, initial_cluster, wait_until};

use super::log_texts::documented_texts;
use crate::discovery::Hosts;

#[test]
fn the_autopilot_shows_its_state_and_its_decisions() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the state of the autopilot: Go's etcd has none");
        return;
    }
    let hosts = Hosts::new(3);
    let seeds = format!("--initial-cluster={}", initial_cluster(&hosts.specs));
    let start = |index| hosts.start(index, &[&seeds, "--cluster-size=3", "--stabilization-time=1s"]);
    let probe = |index: usize| Probe::with_timeout(&hosts.specs[index], DEADLINE);
    let ctl = Ctl::ours(&[hosts.specs[0].client_url()]);

    let mut first = start(0);
    explains(&ctl, "has no data yet, and waits: no cluster was found");
    let mut console = ctl.spawn(&["console", "--command-timeout=2s"]);
    let mut browser = Browser::open();
    if let Some(browser) = &mut browser {
        browser.go(console.output_until("\n").trim());
        browser
            .wait_for("document.querySelector('[data-state=waiting] .reason')?.innerText.includes('seeds')");
    }

    let (mut second, mut third) = (start(1), start(2));
    for (index, member) in [&mut first, &mut second, &mut third].into_iter().enumerate() {
        hosts.wait_for_health(index, member);
        member.wait_for_output("autopilot has nothing to do");
    }
    if let Some(mut browser) = browser {
        browser
            .wait_for("document.querySelector('.about').innerText.includes('autopilot with 3 of 3 voters')");
    }
    drop(console);

    kill(third);
    explains(&ctl, "the autopilot counts 3 of 3 voters, and waits: the voter infra2");
    std::fs::remove_dir_all(&hosts.specs[2].data_dir).unwrap();
    let mut third = start(2);
    third.wait_for_output("autopilot has nothing to do");
    // Either of the two may have been the coordinator.
    let log = first.stderr() + &second.stderr() + &third.stderr();
    for decision in ["remove_replaced", "admit", "promote"] {
        assert!(log.contains(&format!(r#""decision":"{decision}""#)), "{decision} is not in {log}");
        let sample = format!(r#"etcd_autopilot_decisions_total{{decision="{decision}"}} 0"#);
        let has_counted = |index| !probe(index).metrics().unwrap().text().contains(&sample);
        assert!(has_counted(0) || has_counted(1), "{decision} was not counted");
    }
    let texts = documented_texts("## The autopilot");
    assert!(
        texts.len() >= 3 && texts.iter().all(|text| log.contains(text)),
        "{texts:?} are not all in {log}"
    );

    kill(second);
    kill(third);
    explains(&ctl, "the cluster has no quorum");
    let found = wait_until("/readyz to name the lost quorum", DEADLINE, || match probe(0).readiness() {
        Ok(Readiness::NotReady(text)) if text.contains("the cluster has no quorum") => Ok(()),
        other => Err(format!("{other:?}")),
    });
    found.unwrap();
}

/// Waits until `etcdctl explain` prints `text`.
fn explains(ctl: &Ctl, text: &str) {
    let found = wait_until(text, DEADLINE, || {
        let response = ctl.run(&["explain", "--command-timeout=2s"]);
        if response.stdout.contains(text) { Ok(()) } else { Err(format!("{response:?}")) }
    });
    found.unwrap_or_else(|error| panic!("{error}"));
}

fn kill(member: Server) {
    member.signal(Signal::KILL);
    let _ended = member.wait();
}
