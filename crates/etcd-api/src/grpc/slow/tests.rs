use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_http::Remote;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

use super::{Finished, SlowLog};
use crate::RequestTimings;
use crate::grpc::RequestSummary;

/// Stores the fields of all log lines.
#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<String>>>);

struct Fields(String);

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn std::fmt::Debug) {
        self.0 += &format!("{field}={value:?} ");
    }
}

impl Subscriber for Lines {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn event(&self, event: &Event<'_>) {
        let mut fields = Fields(String::new());
        event.record(&mut fields);
        self.0.lock().expect("no line panics").push(fields.0);
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

fn logged(threshold_ms: u64, took_ms: &[u64], key: &[u8]) -> Vec<String> {
    let lines = Lines::default();
    let log = SlowLog::new(Duration::from_millis(threshold_ms));
    let request = RequestSummary { key: key.to_vec().into(), count: 1 };
    tracing::subscriber::with_default(lines.clone(), || {
        for took in took_ms {
            let call = Finished {
                path: "/etcdserverpb.KV/Put",
                remote: Remote::Tcp(([127, 0, 0, 1], 1234).into()),
                request: &request,
                request_size: 10,
                response_count: 0,
                response_size: 20,
                code: tonic::Code::Ok,
                timings: RequestTimings {
                    log: Duration::from_millis(250).into(),
                    ..RequestTimings::default()
                },
            };
            log.note(Duration::from_millis(*took), &call);
        }
    });
    let lines = lines.0.lock().expect("no line panics");
    lines.clone()
}

#[test]
fn only_calls_above_the_threshold_are_logged() {
    assert!(logged(300, &[0, 299, 300], b"k").is_empty());
    assert!(logged(0, &[10_000], b"k").is_empty(), "zero disables it");
    let lines = logged(300, &[301], b"k\xff");
    assert_eq!(lines.len(), 1);
    for part in
        ["took_ms=301", "log_ms=250", "remote=127.0.0.1:1234", "KV/Put", r"key=k\xff", "request_size=10"]
    {
        assert!(lines[0].contains(part), "{part} in {}", lines[0]);
    }
    assert!(!lines[0].contains("apply_ms"), "a part that was not reported: {}", lines[0]);
}

#[test]
fn long_keys_are_cut() {
    let lines = logged(1, &[5], &[b'k'; 4096]);
    assert!(lines.len() == 1 && lines[0].len() < 512, "{lines:?}");
}
