//! Parses the page `/metrics` of a member.

/// The duration of syncing the WAL.
pub(crate) const LOG_SYNC: &str = "etcd_disk_wal_fsync_duration_seconds";

/// The space that the database takes on the disk. Only members that return free space by themselves report it.
pub(crate) const DISK_SIZE: &str = "etcd_mvcc_db_disk_size_in_bytes";

/// 1 for each peer that is refused because its data has another history.
const TIMELINE_MISMATCH: &str = "etcd_network_peer_timeline_mismatch";

/// Returns the labels and the value of each sample of a metric.
fn samples<'a>(page: &'a str, name: &'a str) -> impl Iterator<Item = (&'a str, f64)> {
    page.lines().filter_map(move |line| {
        let rest = line.strip_prefix(name)?;
        let (labels, value) = match rest.strip_prefix('{') {
            Some(rest) => rest.rsplit_once('}')?,
            None => ("", rest.strip_prefix(' ')?),
        };
        Some((labels, value.trim().parse().ok()?))
    })
}

/// Returns the sum of a metric over all labels, or `None` if the page does not have it.
pub(crate) fn sum(page: &str, name: &str) -> Option<f64> {
    samples(page, name).map(|(_, value)| value).reduce(|sum, value| sum + value)
}

/// Returns the ids of the peers that have another timeline than the member.
pub(crate) fn other_timelines(page: &str) -> impl Iterator<Item = u64> {
    let refused = samples(page, TIMELINE_MISMATCH).filter(|(_, value)| *value > 0.0);
    refused.filter_map(|(labels, _)| u64::from_str_radix(labels.split('"').nth(1)?, 16).ok())
}

/// A histogram of durations: pairs of upper bound in seconds and cumulative count, in ascending order.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Histogram(Vec<(f64, f64)>);

impl Histogram {
    /// Parses a histogram and adds up the values of all labels.
    pub(crate) fn read(page: &str, name: &str) -> Self {
        let mut buckets: Vec<(f64, f64)> = Vec::new();
        for (labels, count) in samples(page, &format!("{name}_bucket")) {
            let bound = labels.split("le=\"").nth(1).and_then(|rest| rest.split('"').next()?.parse().ok());
            let Some(bound) = bound else { continue };
            match buckets.iter_mut().find(|(known, _)| *known == bound) {
                Some((_, sum)) => *sum += count,
                None => buckets.push((bound, count)),
            }
        }
        buckets.sort_by(|a, b| a.0.total_cmp(&b.0));
        Self(buckets)
    }

    /// Returns the values that were added after `earlier`. If the member has restarted since then, these are
    /// all values.
    pub(crate) fn since(&self, earlier: &Self) -> Self {
        let begins_at_0 = earlier.total() > self.total() || earlier.0.len() != self.0.len();
        if begins_at_0 {
            return self.clone();
        }
        let pairs = self.0.iter().zip(&earlier.0);
        Self(pairs.map(|((bound, now), (_, before))| (*bound, now - before)).collect())
    }

    /// Returns the quantile `part` in seconds, or `None` without values.
    ///
    /// Like Prometheus, it assumes that the values in a bucket are evenly distributed.
    pub(crate) fn quantile(&self, part: f64) -> Option<f64> {
        let rank = self.total() * part;
        let at = self.0.iter().position(|(_, count)| *count > 0.0 && *count >= rank)?;
        let (bound, count) = self.0[at];
        let (low, before) = if at == 0 { (0.0, 0.0) } else { self.0[at - 1] };
        if bound.is_infinite() {
            return Some(low);
        }
        Some(low + (bound - low) * (rank - before) / (count - before))
    }

    /// Returns the number of values.
    pub(crate) fn total(&self) -> f64 {
        self.0.last().map_or(0.0, |(_, count)| *count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "# TYPE t histogram
t_bucket{kind=\"a\",le=\"0.1\"} 1
t_bucket{kind=\"a\",le=\"+Inf\"} 2
t_bucket{kind=\"b\",le=\"0.1\"} 1
t_bucket{kind=\"b\",le=\"+Inf\"} 2
t_count{kind=\"a\"} 2
total 7
total_bytes 9
";

    #[test]
    fn labels_are_added_up() {
        assert_eq!(Histogram::read(PAGE, "t"), Histogram(vec![(0.1, 2.0), (f64::INFINITY, 4.0)]));
        assert_eq!(
            (sum(PAGE, "total"), sum(PAGE, "t_count"), sum(PAGE, "none")),
            (Some(7.0), Some(2.0), None)
        );
    }

    #[test]
    fn quantiles_lie_within_their_bucket() {
        let histogram = Histogram(vec![(1.0, 0.0), (2.0, 50.0), (4.0, 100.0), (f64::INFINITY, 100.0)]);
        for (part, expected) in [(0.5, 2.0), (0.75, 3.0), (0.25, 1.5), (1.0, 4.0)] {
            assert_eq!(histogram.quantile(part), Some(expected), "{part}");
        }
        assert_eq!(Histogram(vec![(1.0, 1.0), (f64::INFINITY, 100.0)]).quantile(0.99), Some(1.0));
        assert_eq!(Histogram(vec![(1.0, 0.0)]).quantile(0.99), None);
        assert_eq!(Histogram::default().quantile(0.99), None);
    }

    #[test]
    fn only_new_values_count() {
        let (before, now) =
            (Histogram(vec![(1.0, 5.0), (2.0, 5.0)]), Histogram(vec![(1.0, 5.0), (2.0, 7.0)]));
        assert_eq!(now.since(&before), Histogram(vec![(1.0, 0.0), (2.0, 2.0)]));
        assert_eq!(before.since(&now), before, "after a restart");
        assert_eq!(now.since(&Histogram::default()), now);
    }
}
