//! Generates objects and histories like those of Kubernetes.
//!
//! The objects of a kind have the same fields. Most values are common to the kind, some belong to one object, and a few
//! change with each version. So they compress like real ones: about 3 times alone, and more with a dictionary.

use bytes::Bytes;

use super::trace::Change;
use crate::keys::Random;

#[rustfmt::skip]
const WORDS: [&str; 32] = [
    "metadata", "name", "namespace", "labels", "annotations", "owner", "spec", "status", "container", "image", "port",
    "protocol", "resources", "limits", "requests", "memory", "volume", "mount", "path", "probe", "seconds", "policy",
    "service", "account", "node", "selector", "condition", "transition", "time", "ready", "kubernetes.io", "managed",
];

/// A type of object.
struct Kind {
    name: &'static str,
    /// Its share of all changes, in percent.
    share: u64,
    /// The mean size of a value, in bytes.
    size: u64,
    /// The number of its keys.
    keys: u64,
}

/// The proportions are those of a cluster with 50 nodes, while applications are rolled out.
const KINDS: [Kind; 8] = [
    Kind { name: "pods", share: 28, size: 5600, keys: 1400 },
    Kind { name: "events", share: 25, size: 700, keys: 20_000 },
    Kind { name: "replicasets", share: 9, size: 5000, keys: 200 },
    Kind { name: "endpointslices", share: 9, size: 2700, keys: 170 },
    Kind { name: "leases", share: 9, size: 550, keys: 50 },
    Kind { name: "endpoints", share: 9, size: 2000, keys: 170 },
    Kind { name: "deployments", share: 8, size: 6300, keys: 150 },
    Kind { name: "nodes", share: 3, size: 5500, keys: 50 },
];

/// One of this many changes is a delete.
const DELETE_EVERY: u64 = 80;

/// Returns an endless history, which is the same in each run. The number of its keys is limited.
pub(super) fn history() -> impl Iterator<Item = Change> {
    let mut random = Random::new(1);
    let kinds: Vec<_> = (0..).zip(&KINDS).flat_map(|kind| (0..kind.1.share).map(move |_| kind)).collect();
    (0..).map(move |version| {
        let (kind, Kind { name, size, keys, .. }) = kinds[random.below(kinds.len() as u64) as usize];
        let number = random.below(*keys);
        let key = format!("/registry/{name}/namespace-{}/object-{number}", number % 20).into();
        let size = size / 2 + seeded(number).below(*size);
        Change { key, value: (random.below(DELETE_EVERY) > 0).then(|| object(kind, number, version, size)) }
    })
}

/// Returns one version of an object, with `size` bytes.
pub(super) fn object(kind: u64, number: u64, version: u64, size: u64) -> Bytes {
    let (mut common, mut own, mut changing) = (seeded(kind), seeded(number << 8 | kind), seeded(!version));
    let mut text = Vec::with_capacity(size as usize + 64);
    while text.len() < size as usize {
        let [first, second, third] = [(); 3].map(|()| WORDS[common.below(WORDS.len() as u64) as usize]);
        for part in ["\"", first, "/", second, "\":\""] {
            text.extend_from_slice(part.as_bytes());
        }
        match common.below(100) {
            0..4 => push_id(&mut text, changing.next()),
            4..20 => push_id(&mut text, own.next()),
            _ => text.extend_from_slice(third.as_bytes()),
        }
        text.extend_from_slice(b"\",");
    }
    text.truncate(size as usize);
    text.into()
}

fn push_id(text: &mut Vec<u8>, id: u64) {
    text.extend((0..16).map(|digit| b"0123456789abcdef"[(id >> (4 * digit) & 15) as usize]));
}

/// `Random` ignores the lowest bit of its seed.
const fn seeded(seed: u64) -> Random {
    Random::new(seed << 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_history_has_the_sizes_and_the_redundancy_of_a_real_one() {
        let values: Vec<_> = history().take(1000).filter_map(|change| change.value).collect();
        assert!((970..1000).contains(&values.len()), "{} puts", values.len());
        let bytes: usize = values.iter().map(Bytes::len).sum();
        assert!((2_800_000..4_000_000).contains(&bytes), "{bytes} bytes");
        let packed: usize = values.iter().map(|value| zstd::bulk::compress(value, 1).unwrap().len()).sum();
        let ratio = bytes as f64 / packed as f64;
        assert!((2.4..3.6).contains(&ratio), "{ratio}");
    }
}
