//! The compression of a page for clients that accept it.

use std::io::Write as _;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, VARY};
use http::{HeaderMap, HeaderValue};

/// The content encoding of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Encoding {
    /// No compression.
    Identity,
    /// Compressed with gzip.
    Gzip,
}

impl Encoding {
    /// Returns the encoding with the highest weight in the `Accept-Encoding` headers of a request. With equal weights, and
    /// without such a header, there is no compression.
    ///
    /// # Source
    /// RFC 9110, section 12.5.3. Equal weights and `*` are as in client_golang `prometheus/promhttp/http.go`.
    #[must_use]
    pub fn accepted(request: &HeaderMap) -> Self {
        let weight = |wanted: &str| {
            let lists = request.get_all(ACCEPT_ENCODING).iter().filter_map(|list| list.to_str().ok());
            let entries = lists.flat_map(|list| list.split(',')).filter_map(parse);
            let matching = entries.filter(|(name, _)| *name == wanted || *name == "*");
            matching.map(|(_, weight)| weight).fold(0.0, f32::max)
        };
        if weight("gzip") > weight("identity") { Self::Gzip } else { Self::Identity }
    }

    /// Encodes a page. Compressing a large page is [CPU-bound work](crate::run_cpu_bound()).
    #[must_use]
    pub fn encode(self, page: Bytes) -> Bytes {
        match self {
            Self::Identity => page,
            Self::Gzip => {
                let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
                let compressed = encoder.write_all(&page).and_then(|()| encoder.finish());
                compressed.expect("writing to memory does not fail").into()
            }
        }
    }

    /// Returns the headers of a response with this encoding.
    #[must_use]
    pub fn headers(self) -> HeaderMap {
        let mut headers = HeaderMap::new();
        headers.insert(VARY, HeaderValue::from_static("Accept-Encoding"));
        if self == Self::Gzip {
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        headers
    }
}

/// Returns the name and the weight of an entry such as `gzip;q=0.5`; `None` if it is invalid.
fn parse(entry: &str) -> Option<(&str, f32)> {
    let Some((name, weight)) = entry.split_once(';') else { return Some((entry.trim(), 1.0)) };
    Some((name.trim(), weight.trim().strip_prefix("q=")?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected encodings are those of `/metrics` of etcd 3.7.1.
    #[test]
    fn the_encoding_with_the_highest_weight_is_chosen() {
        let accepted = |list| {
            Encoding::accepted(&HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static(list))]))
        };
        for list in [
            "gzip",
            "gzip, deflate, br",
            "zstd, gzip",
            "deflate, gzip;q=0.5",
            "gzip ; q=1.0",
            "identity;q=0.5, gzip",
            "*;q=0.1, gzip",
        ] {
            assert_eq!(accepted(list), Encoding::Gzip, "{list}");
        }
        for list in [
            "identity",
            "*",
            "zstd",
            "x-gzip",
            "gzip;q=0",
            "gzip;q=x",
            "gzip, identity",
            "gzip;q=0.2, identity;q=0.5",
        ] {
            assert_eq!(accepted(list), Encoding::Identity, "{list}");
        }
        assert_eq!(Encoding::accepted(&HeaderMap::new()), Encoding::Identity);
    }
}
