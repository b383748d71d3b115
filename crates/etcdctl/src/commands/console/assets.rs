//! The files of the page.

use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// Path, content type and content.
const FILES: [(&str, &str, &str); 15] = [
    ("/", "text/html; charset=utf-8", include_str!("page/index.html")),
    ("/icon.svg", "image/svg+xml", include_str!("page/icon.svg")),
    ("/page.css", "text/css; charset=utf-8", include_str!("page/page.css")),
    ("/keys.css", "text/css; charset=utf-8", include_str!("page/keys.css")),
    ("/main.js", SCRIPT, include_str!("page/main.js")),
    ("/calls.js", SCRIPT, include_str!("page/calls.js")),
    ("/text.js", SCRIPT, include_str!("page/text.js")),
    ("/cluster.js", SCRIPT, include_str!("page/cluster.js")),
    ("/chart.js", SCRIPT, include_str!("page/chart.js")),
    ("/keys.js", SCRIPT, include_str!("page/keys.js")),
    ("/tree.js", SCRIPT, include_str!("page/tree.js")),
    ("/formats.js", SCRIPT, include_str!("page/formats.js")),
    ("/value.js", SCRIPT, include_str!("page/value.js")),
    ("/leases.js", SCRIPT, include_str!("page/leases.js")),
    ("/usage.js", SCRIPT, include_str!("page/usage.js")),
];

pub(super) async fn file(uri: Uri) -> Response {
    match FILES.iter().find(|(path, ..)| *path == uri.path()) {
        Some((_, kind, content)) => ([(header::CONTENT_TYPE, *kind)], *content).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}
