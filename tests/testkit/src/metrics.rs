//! Reads the Prometheus text format, as far as tests need it.

/// The samples of one `/metrics` response.
#[derive(Debug, Clone, Default)]
pub struct Metrics {
    text: String,
}

impl Metrics {
    /// Stores the text of the response.
    #[must_use]
    pub const fn new(text: String) -> Self {
        Self { text }
    }

    /// Returns the whole text.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the value of the first sample with this name and any labels.
    #[must_use]
    pub fn value(&self, name: &str) -> Option<f64> {
        self.samples(name).next()?.1.parse().ok()
    }

    /// Returns the sum of all samples with this name and any labels; 0 if there are none.
    #[must_use]
    pub fn sum(&self, name: &str) -> f64 {
        self.samples(name).filter_map(|(_, value)| value.parse::<f64>().ok()).sum()
    }

    /// Returns the value of the label `label` in the first sample with this name.
    #[must_use]
    pub fn label(&self, name: &str, label: &str) -> Option<&str> {
        let (labels, _) = self.samples(name).next()?;
        let (_, after) = labels.split_once(&format!("{label}=\""))?;
        Some(after.split_once('"')?.0)
    }

    /// Returns whether the member reports that it is the leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.value("etcd_server_is_leader") == Some(1.0)
    }

    /// Returns whether the member reports that it is a learner.
    #[must_use]
    pub fn is_learner(&self) -> bool {
        self.value("etcd_server_is_learner") == Some(1.0)
    }

    /// Returns whether the member knows a leader.
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.value("etcd_server_has_leader") == Some(1.0)
    }

    /// Returns the member id in hexadecimal, from `etcd_server_id`.
    #[must_use]
    pub fn server_id(&self) -> Option<&str> {
        self.label("etcd_server_id", "server_id")
    }

    /// Returns the labels (without braces) and the value of every sample with this name.
    fn samples<'a>(&'a self, name: &str) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.text.lines().filter_map(move |line| {
            let rest = line.strip_prefix(name)?;
            if let Some(labelled) = rest.strip_prefix('{') {
                let (labels, value) = labelled.rsplit_once('}')?;
                Some((labels, value.trim()))
            } else {
                Some(("", rest.strip_prefix(' ')?.trim()))
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "\
# HELP etcd_server_is_leader Whether or not this member is a leader. 1 if is, 0 otherwise.
# TYPE etcd_server_is_leader gauge
etcd_server_is_leader 1
etcd_server_has_leader 0
etcd_server_id{server_id=\"8e9e05c52164694d\"} 1
etcd_network_peer_sent_bytes_total{To=\"a\"} 1.5e+06
etcd_network_peer_sent_bytes_total{To=\"b{}\"} 500000
etcd_server_is_leader_changes 7
";

    #[test]
    fn samples_are_found_by_their_whole_name() {
        let metrics = Metrics::new(PAGE.to_owned());
        assert!(metrics.is_leader());
        assert!(!metrics.has_leader());
        assert_eq!(metrics.server_id(), Some("8e9e05c52164694d"));
        assert_eq!(metrics.value("etcd_server"), None);
        assert_eq!(metrics.sum("etcd_network_peer_sent_bytes_total"), 2_000_000.0);
        assert_eq!(metrics.value("etcd_server_is_leader_changes"), Some(7.0));
    }

    #[test]
    fn invalid_text_has_no_samples() {
        let metrics = Metrics::new("etcd_server_is_leader\netcd_server_id{ 1\n<html>".to_owned());
        assert!(!metrics.is_leader());
        assert_eq!(metrics.server_id(), None);
    }
}
