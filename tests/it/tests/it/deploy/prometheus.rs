//! Evaluates an alert rule with promtool, for the metrics of running members.
//!
//! Rules wait for minutes or a day, and a test cannot. So two real scrapes count as one minute that is repeated: in each
//! minute, a counter grows as it did between them, and a gauge keeps its second value. A test gives no name or value of a
//! metric.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use etcd_it::{DEADLINE, Scratch, foreign};
use etcd_testkit::{MemberSpec, Probe, wait_until};
use serde_json::{Value, json};

use super::monitoring::metrics;
use super::{deployed, read};

/// The maximum number of evaluations in the waiting time of a rule. There are as many before it, which fill its ranges.
const STEPS: u64 = 10;

/// One rule of `deploy/monitoring/alerts.yaml`.
pub(super) struct Alert {
    promtool: PathBuf,
    rule: Value,
}

/// An alert that did not fire while the members were healthy.
pub(super) struct Quiet {
    alert: Alert,
    members: Vec<MemberSpec>,
    last: Scrape,
}

/// The proof that an alert was quiet, and has fired then.
pub(super) struct Fired(());

/// The samples of all members, by the name and labels of their series.
type Scrape = BTreeMap<String, Sample>;

struct Sample {
    value: f64,
    is_counter: bool,
}

/// Returns all rules.
pub(super) fn rules() -> Vec<Value> {
    let file: Value = serde_saphyr::from_str(&read("monitoring/alerts.yaml")).unwrap();
    let groups = file["groups"].as_array().unwrap();
    groups.iter().flat_map(|group| group["rules"].as_array().unwrap().clone()).collect()
}

impl Alert {
    /// Returns `None` if promtool is not installed.
    pub(super) fn named(name: &str) -> Option<Self> {
        let rule = rules().into_iter().find(|rule| rule["alert"] == name).expect("the alert exists");
        Some(Self { promtool: foreign("promtool")?, rule })
    }

    /// Waits for a run of `work` during which the alert does not fire.
    pub(super) fn wait_until_quiet(self, members: Vec<MemberSpec>, mut work: impl FnMut()) -> Quiet {
        let last = wait_until("the alert to be quiet", DEADLINE, || {
            let before = self.scrape(&members);
            work();
            let after = self.scrape(&members);
            self.evaluate(&self.series(&before, &after), "", false).map(|()| after)
        });
        Quiet { last: last.unwrap_or_else(|error| panic!("{error}")), alert: self, members }
    }

    /// Reads the metrics of the rule, and adds the labels and the metric `up` like Prometheus.
    fn scrape(&self, members: &[MemberSpec]) -> Scrape {
        let names = metrics(self.rule["expr"].as_str().unwrap());
        let mut scrape = Scrape::new();
        for member in members {
            let target = format!(r#"job="etcd",instance="{}""#, member.name);
            let page = Probe::with_timeout(member, DEADLINE).metrics();
            let up = Sample { value: f64::from(u8::from(page.is_ok())), is_counter: false };
            scrape.insert(format!("up{{{target}}}"), up);
            let mut is_counter = false;
            for line in page.unwrap_or_default().text().lines() {
                let Some((series, value)) = line.rsplit_once(' ') else { continue };
                if series.starts_with("# TYPE ") {
                    is_counter = matches!(value, "counter" | "histogram");
                }
                let (name, labels) = series.split_once('{').unwrap_or((series, "}"));
                if names.iter().any(|wanted| wanted == name) {
                    let sample = Sample { value: value.parse().unwrap(), is_counter };
                    scrape.insert(format!("{name}{{{target},{labels}"), sample);
                }
            }
        }
        scrape
    }

    /// Returns the input of promtool.
    fn series(&self, before: &Scrape, after: &Scrape) -> Vec<Value> {
        let series = |(series, sample): (&String, &Sample)| {
            let earlier = before.get(series).map_or(0.0, |sample| sample.value);
            let step = if sample.is_counter { (sample.value - earlier).max(0.0) } else { 0.0 };
            json!({ "series": series, "values": format!("{}+{step}x{}", sample.value, self.schedule().1) })
        };
        after.iter().map(series).collect()
    }

    /// Returns the time between two evaluations of the rule, and the time of the last one, in minutes.
    fn schedule(&self) -> (u64, u64) {
        let step = self.wait().div_ceil(STEPS).max(1);
        (step, 2 * STEPS * step)
    }

    /// Returns the minutes for which the rule waits.
    fn wait(&self) -> u64 {
        let wait = self.rule["for"].as_str().unwrap_or("0m");
        let (number, unit) = wait.split_at(wait.len() - 1);
        let (_, minutes) =
            [("m", 1), ("h", 60), ("d", 1440)].into_iter().find(|(name, _)| *name == unit).unwrap();
        number.parse::<u64>().unwrap() * minutes
    }

    /// Checks whether the alert fires with these labels. The error has the output of promtool.
    fn evaluate(&self, series: &[Value], labels: &str, fires: bool) -> Result<(), String> {
        let (name, (step, minutes)) = (&self.rule["alert"], self.schedule());
        let alerts = format!(r#"ALERTS{{alertname={name},alertstate="firing",{labels}}}"#);
        let query = json!({
            "expr": format!("group({alerts}) or vector(0)"),
            "eval_time": format!("{minutes}m"),
            "exp_samples": [{ "labels": "{}", "value": u8::from(fires) }],
        });
        let file = json!({
            "rule_files": [deployed("monitoring/alerts.yaml")],
            "evaluation_interval": format!("{step}m"),
            "tests": [{ "interval": "1m", "input_series": series, "promql_expr_test": [query] }],
        });
        let scratch = Scratch::new();
        let path = scratch.join("test.json");
        std::fs::write(&path, file.to_string()).unwrap();
        let output = Command::new(&self.promtool).args(["test", "rules"]).arg(path).output().unwrap();
        if output.status.success() {
            return Ok(());
        }
        Err(format!("{}for {}", String::from_utf8_lossy(&output.stderr), json!(series)))
    }
}

impl Quiet {
    /// Repeats `work` until the alert fires for the time since it was quiet. It must name `member`, if there is one, and have
    /// all labels that its summary shows.
    pub(super) fn fires(self, member: Option<usize>, mut work: impl FnMut()) -> Fired {
        let Self { alert, members, last } = self;
        let summary = alert.rule["annotations"]["summary"].as_str().unwrap();
        let shown = summary.split("$labels.").skip(1).filter_map(|rest| rest.split(' ').next());
        let instance = member.map(|member| format!(r#"instance="{}""#, members[member].name));
        let labels: Vec<_> = shown.map(|label| format!(r#"{label}!="""#)).chain(instance).collect();
        let mut evaluated = (Vec::new(), Ok(()));
        let fired = wait_until("the alert to fire", DEADLINE, || {
            work();
            let series = alert.series(&last, &alert.scrape(&members));
            if series != evaluated.0 {
                evaluated.1 = alert.evaluate(&series, &labels.join(","), true);
                evaluated.0 = series;
            }
            evaluated.1.clone()
        });
        fired.unwrap_or_else(|error| panic!("{error}"));
        Fired(())
    }
}
