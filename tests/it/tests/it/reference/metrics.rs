//! All metrics, from `/metrics` of running members.

use std::collections::{BTreeMap, BTreeSet};

use etcd_it::{Ctl, DEADLINE, is_go_3_4};
use etcd_testkit::{Probe, Security, wait_until};

use super::compare;
use crate::discovery::Hosts;
use crate::membership::join;
use crate::ops::{MISSING, raise_alarm};
use crate::single_member::SingleMember;

/// The properties of one metric.
#[derive(Default)]
struct Metric {
    kind: String,
    help: String,
    labels: BTreeSet<String>,
}

/// Some metrics exist only after the first event that they count, so this lets a cluster do all of these things.
#[test]
fn the_page_of_metrics_is_up_to_date() {
    if is_go_3_4() {
        return;
    }
    let hosts = Hosts::new(2);
    let (first, second) = (&hosts.specs[0], &hosts.specs[1]);
    let ctl = Ctl::ours(&[first.client_url()]);
    let alone = format!("--initial-cluster=infra0={}", first.peer_url());
    // The log is so short that the second member needs a snapshot.
    let flags = [&*alone, "--metrics=extensive", "--snapshot-count=5", "--snapshot-catchup-entries=1"];
    let mut leader = hosts.start(0, &flags);
    hosts.wait_for_health(0, &mut leader);
    for number in 0..20 {
        let _said = ctl.ok(&["put", "key", &number.to_string()]);
    }
    let missing = ureq::get(format!("{}/v2/keys/missing", first.client_url())).call();
    assert!(matches!(missing, Err(ureq::Error::StatusCode(404))), "{missing:?}");

    let _said =
        ctl.ok(&["member", "add", "infra1", "--learner", &format!("--peer-urls={}", second.peer_url())]);
    let members = ctl.ok(&["member", "list"]);
    let learner = members.lines().find(|line| line.contains("unstarted")).expect("the learner");
    let learner = learner.split(',').next().expect("an id");
    assert_ne!(ctl.run(&["member", "promote", learner]).code, Some(0), "it has not started");
    let mut follower = join(&hosts, 1, &[0]);
    let promoted = wait_until("the learner to be promoted", DEADLINE, || {
        let response = ctl.run(&["member", "promote", learner]);
        if response.code == Some(0) { Ok(()) } else { Err(response.stderr) }
    });
    promoted.unwrap();
    hosts.wait_for_health(1, &mut follower);
    // From now on, the members are not healthy.
    raise_alarm(&first.client_url());

    let mut secure = SingleMember::new();
    secure.spec.security = Security::Auto;
    let _server = secure.start_with(&["--cluster-size=1"]);
    let (documented, mut metrics) = (include_str!("../../../../../docs/metrics.md"), BTreeMap::new());
    let mut read_pages = || {
        let _checked = ureq::get(format!("{}/readyz", first.client_url())).call();
        for spec in [first, second, &secure.spec] {
            collect(Probe::with_timeout(spec, DEADLINE).metrics().unwrap().text(), &mut metrics);
        }
        let rows = documented.lines().take_while(|line| !line.starts_with("## "));
        let mut names = rows.filter_map(|line| line.strip_prefix("| `")?.split('`').next());
        names.find(|name| !metrics.contains_key(*name)).map_or(Ok(()), |name| Err(name.to_owned()))
    };
    // Events are counted after their effects. If a metric no longer exists, the comparison reports it.
    let _missing = wait_until("the documented metrics", DEADLINE / 4, &mut read_pages);
    compare("metrics.md", &page(&metrics));
}

/// Adds the metrics of one page.
fn collect(page: &str, metrics: &mut BTreeMap<String, Metric>) {
    let mut current = String::new();
    for line in page.lines() {
        if let Some((name, help)) = line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')) {
            metrics.entry(name.to_owned()).or_default().help = help.trim_end_matches('.').to_owned();
        } else if let Some((name, kind)) = line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' '))
        {
            current = name.to_owned();
            metrics.entry(current.clone()).or_default().kind = kind.to_owned();
        } else if let Some((_, labels)) = line.split_once('{') {
            let labels = labels.rsplit_once('}').expect("labels end").0;
            let names = labels.split("\",").filter_map(|label| label.split_once("=\"")).map(|(name, _)| name);
            let names = names.filter(|name| *name != "le").map(str::to_owned);
            metrics.entry(current.clone()).or_default().labels.extend(names);
        }
    }
}

fn page(metrics: &BTreeMap<String, Metric>) -> String {
    let mut text = String::from(
        "# Metrics\n\n\
         All metrics that a member serves at `/metrics`, in the format of Prometheus. Names, labels and buckets are those of etcd.\n\
         [`deploy/monitoring/`](../deploy/monitoring) has a dashboard and alerts that use them. Some appear only after the first event\n\
         that they count. `grpc_server_handling_seconds` needs `--metrics=extensive`. A client that accepts gzip gets the page\n\
         compressed.\n\n\
         This page is generated from running members.\n\n\
         | metric | type | labels | meaning |\n|---|---|---|---|\n",
    );
    for (name, Metric { kind, help, labels }) in metrics {
        let labels: Vec<String> = labels.iter().map(|label| format!("`{label}`")).collect();
        text += &format!("| `{name}` | {kind} | {} | {help} |\n", labels.join(", "));
    }
    text += "\n## Metrics of Go's etcd that do not exist here\n\n| metric | reason |\n|---|---|\n";
    for (prefix, reason) in MISSING {
        let all = if prefix.ends_with('_') { "…" } else { "" };
        text += &format!("| `{prefix}{all}` | {reason} |\n");
    }
    text
}
