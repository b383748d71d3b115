//! The combined meaning of `--auto-compaction-mode` and `--auto-compaction-retention`.

use std::time::Duration;

use crate::config::Config;
use crate::duration;

/// The history that automatic compactions keep.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AutoCompaction {
    /// Everything: there are no automatic compactions.
    Off,
    /// All revisions of this last period.
    Periodic(Duration),
    /// This number of revisions.
    Revisions(i64),
}

impl Config {
    /// Returns the history that automatic compactions keep.
    ///
    /// # Errors
    /// If the retention is invalid, with etcd's text.
    ///
    /// # Source
    /// etcd `server/embed/etcd.go`, `parseCompactionRetention`.
    pub fn auto_compaction(&self) -> Result<AutoCompaction, String> {
        parse(&self.auto_compaction_mode, &self.auto_compaction_retention)
    }

    /// Returns a warning if the retention is valid, but probably an error.
    pub(crate) fn auto_compaction_warning(&self) -> Option<String> {
        let retention = &self.auto_compaction_retention;
        let effect = match self.auto_compaction().ok()? {
            AutoCompaction::Off if duration::is_negative(retention) => {
                "is negative; all revisions are kept".to_owned()
            }
            AutoCompaction::Revisions(count) if retention.parse::<i64>().is_err() => {
                format!("keeps {count} revisions, because --auto-compaction-mode is 'revision'")
            }
            _ => return None,
        };
        Some(format!("--auto-compaction-retention {retention:?} {effect}"))
    }
}

fn parse(mode: &str, retention: &str) -> Result<AutoCompaction, String> {
    const HOUR: u64 = 3600;
    const LONGEST: Duration = Duration::from_nanos(i64::MAX.unsigned_abs());
    let bad = || format!("error parsing CompactionRetention: time: invalid duration {retention:?}");
    let number = retention.parse::<i64>().ok().filter(|number| *number >= 0);
    match (mode, number) {
        (_, Some(0)) => Ok(AutoCompaction::Off),
        ("revision", Some(revisions)) => Ok(AutoCompaction::Revisions(revisions)),
        (_, Some(hours)) => {
            let seconds = hours.cast_unsigned().saturating_mul(HOUR);
            Ok(AutoCompaction::Periodic(Duration::from_secs(seconds).min(LONGEST)))
        }
        (_, None) if retention.is_empty() || duration::is_negative(retention) => Ok(AutoCompaction::Off),
        (_, None) => match duration::parse(retention).ok_or_else(bad)? {
            Duration::ZERO => Ok(AutoCompaction::Off),
            // etcd uses the nanoseconds as a number of revisions.
            period if mode == "revision" => Ok(AutoCompaction::Revisions(period.as_nanos() as i64)),
            period => Ok(AutoCompaction::Periodic(period)),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_hours_or_revisions() {
        let periodic = |seconds| Ok(AutoCompaction::Periodic(Duration::from_secs(seconds)));
        for (mode, retention, want) in [
            ("periodic", "0", Ok(AutoCompaction::Off)),
            ("revision", "0", Ok(AutoCompaction::Off)),
            ("periodic", "0s", Ok(AutoCompaction::Off)),
            ("periodic", "1", periodic(3600)),
            ("periodic", "5m", periodic(300)),
            ("periodic", "1h30m", periodic(5400)),
            ("revision", "1000", Ok(AutoCompaction::Revisions(1000))),
            ("periodic", "x", Err("error parsing CompactionRetention: time: invalid duration \"x\"")),
            ("periodic", "-1", Err("error parsing CompactionRetention: time: invalid duration \"-1\"")),
            ("revision", "5m", Ok(AutoCompaction::Revisions(300_000_000_000))),
        ] {
            assert_eq!(parse(mode, retention), want.map_err(str::to_owned), "{mode} {retention}");
        }
    }
}
