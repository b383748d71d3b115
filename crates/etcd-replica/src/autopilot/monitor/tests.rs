use etcd_autopilot::{State, Wait};

use super::*;

#[test]
fn metrics_follow_the_status_and_the_decisions() {
    let size = "3".parse().unwrap();
    let monitor = AutopilotMonitor::new(Status::new(State::Empty, size, 0, Some(&Wait::NoLeader)));
    let mut registry = Registry::default();
    monitor.register(&mut registry);
    let check = |samples: &[&str]| {
        let page = etcd_metrics::page(&registry).unwrap();
        for sample in samples {
            assert!(page.contains(&format!("\netcd_autopilot_{sample}\n")), "{sample} is not in {page}");
        }
    };
    check(&["cluster_size 3", "voters 0", "waiting 1", r#"decisions_total{decision="promote"} 0"#]);

    monitor.set(Status::new(State::Voter, size, 3, None));
    monitor.count("promote");
    check(&["cluster_size 3", "voters 3", "waiting 0", r#"decisions_total{decision="promote"} 1"#]);
    assert_eq!(monitor.status().state, State::Voter);
}
