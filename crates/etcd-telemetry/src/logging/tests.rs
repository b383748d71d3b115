use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::Value;
use tracing::level_filters::LevelFilter;
use tracing::{debug, info, warn};

use super::{Format, LineFormatter};

/// Stores the written log lines.
#[derive(Clone, Default)]
struct Written(Arc<Mutex<Vec<u8>>>);

impl io::Write for Written {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns the log lines that `act` writes.
fn lines(act: impl FnOnce()) -> Vec<String> {
    let written = Written::default();
    let writer = written.clone();
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::DEBUG)
        .with_writer(move || writer.clone())
        .event_format(LineFormatter::new(Format::Json))
        .finish();
    tracing::subscriber::with_default(subscriber, act);
    let text = String::from_utf8(written.0.lock().clone()).unwrap();
    text.lines().map(str::to_owned).collect()
}

#[test]
fn a_long_field_is_cut() {
    let name = "caf\u{e9}".repeat(400_000);
    let lines = lines(|| {
        warn!(user = name, "as text");
        warn!(user = %name, "as shown");
        warn!(user = ?name, "as debugged");
        warn!(user = "ann", "short");
    });
    assert_eq!(lines.len(), 4);
    assert!(lines.iter().all(|line| line.len() < 3000), "{:?}", lines.iter().map(String::len));
    let shown = |line: &String| serde_json::from_str::<Value>(line).unwrap()["user"].clone();
    assert!(shown(&lines[0]).as_str().unwrap().ends_with("\u{2026} (1997952 bytes more)"), "{}", lines[0]);
    assert_eq!(shown(&lines[3]), "ann");
}

#[test]
fn one_statement_cannot_fill_the_log() {
    let lines = lines(|| {
        for _ in 0..10_000 {
            warn!("unknown client");
        }
        info!("another statement");
        for _ in 0..1000 {
            debug!("requested");
        }
    });
    let count = |text: &str| lines.iter().filter(|line| line.contains(text)).count();
    // One more line is allowed per second, and the test may be slow.
    assert!((100..1000).contains(&count("unknown client")), "{}", count("unknown client"));
    assert_eq!((count("another statement"), count("requested")), (1, 1000));
}
