//! Checks the dashboard and the alert rules.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use etcd_it::{Scratch, cluster, foreign, is_go_3_4, start};
use etcd_testkit::Security;
use serde_json::Value;

use super::{check, deployed, read};
use crate::ops::raise_alarm;
use crate::single_member::SingleMember;

#[test]
fn prometheus_accepts_the_rules() {
    let Some(promtool) = foreign("promtool") else { return };
    check(Command::new(&promtool).args(["check", "config"]).arg(deployed("monitoring/prometheus.yaml")));
}

/// Evaluates the rules with example metrics and compares the texts of the alerts. `failures` has real metrics.
#[test]
fn alerts_are_raised_for_the_expected_metrics() {
    let Some(promtool) = foreign("promtool") else { return };
    let scratch = Scratch::new();
    let cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/deploy/alerts.yaml");
    // The rules must be in the same directory as the test cases.
    std::fs::copy(cases, scratch.join("cases.yaml")).unwrap();
    std::fs::copy(deployed("monitoring/alerts.yaml"), scratch.join("alerts.yaml")).unwrap();
    check(Command::new(&promtool).args(["test", "rules"]).arg(scratch.join("cases.yaml")));
}

#[test]
fn every_alert_is_explained() {
    let (rules, document) = (read("monitoring/alerts.yaml"), read("../docs/troubleshooting.md"));
    let alerts: Vec<&str> = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")).collect();
    assert!(alerts.len() > 10);
    for alert in alerts {
        assert!(document.contains(&format!("`{alert}`")), "docs/troubleshooting.md does not explain {alert}");
    }
}

#[test]
fn every_metric_exists() {
    if is_go_3_4() {
        return;
    }
    let cluster = start(cluster(3));
    raise_alarm(&cluster.client_urls()[0]);
    cluster.wait_for_metric(0, "etcd_debugging_server_alarms", |alarms| alarms > 0.0);
    let mut lone = SingleMember::new();
    lone.spec.security = Security::Auto;
    let _server = lone.start_with(&["--cluster-size=1"]);
    let pages = [cluster.member(0).probe(), &lone.probe()].map(|probe| probe.metrics().unwrap());
    let has = |name: &str| pages.iter().any(|page| page.value(name).is_some());

    let mut names = dashboard_metrics();
    let rules = read("monitoring/alerts.yaml");
    for expression in rules.lines().filter_map(|line| line.trim().strip_prefix("expr: ")) {
        names.extend(metrics(expression));
    }
    assert!(names.len() > 30, "{names:?}");
    let missing: Vec<_> = names.iter().filter(|name| !has(name)).collect();
    assert!(missing.is_empty(), "no member has these metrics: {missing:?}");
}

/// Returns the names of all metrics that the dashboard uses.
pub(super) fn dashboard_metrics() -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    expressions(&serde_json::from_str(&read("monitoring/dashboard.json")).unwrap(), &mut names);
    names
}

/// Collects the metrics in all expressions of a dashboard.
fn expressions(value: &Value, names: &mut BTreeSet<String>) {
    match value {
        Value::Object(fields) => {
            for (key, value) in fields {
                match value.as_str() {
                    Some(expression) if key == "expr" => names.extend(metrics(expression)),
                    _ => expressions(value, names),
                }
            }
        }
        Value::Array(values) => values.iter().for_each(|value| expressions(value, names)),
        _ => {}
    }
}

/// Returns the metrics in a PromQL expression: names with a `_` that are neither labels nor functions.
pub(super) fn metrics(expression: &str) -> Vec<String> {
    let without_texts: String = expression.split('"').step_by(2).collect();
    let mut bare = without_texts;
    for (start, end) in [("{", '}'), ("[", ']'), ("by (", ')'), ("on (", ')'), ("group_right (", ')')] {
        while let Some((before, rest)) = bare.split_once(start) {
            let after = rest.split_once(end).expect("it is closed").1;
            bare = format!("{before} {after}");
        }
    }
    let words = bare.split_inclusive(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let names = words.filter(|word| word.contains('_') && !word.ends_with('('));
    names.map(|word| word.trim_end_matches(|c: char| !c.is_ascii_alphanumeric()).to_owned()).collect()
}

#[test]
fn metrics_are_found_in_expressions() {
    let expression = r#"histogram_quantile(0.9, sum by (job_name, le) (rate(a_bucket{job=~"b_c{2}", d_e="f"}[5m])))
        / on (g_h) group_right () i_total{} > 10 or vector(0)"#;
    assert_eq!(metrics(expression), ["a_bucket", "i_total"]);
}
