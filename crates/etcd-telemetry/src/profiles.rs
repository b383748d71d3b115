//! `--enable-pprof`: profiles of this process at `/debug/pprof/`, in the format of the tool `pprof`.
//!
//! The paths are those of Go's `net/http/pprof`, so that `go tool pprof http://127.0.0.1:2379/debug/pprof/profile` works.

mod cpu;
mod format;
#[cfg(feature = "heap-profiles")]
mod heap;

use std::time::Duration;

use axum::Router;
use axum::extract::Query;
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use http::{StatusCode, header};
use serde::Deserialize;

use crate::command_line;
use cpu::ProfileError;

/// The duration of a profile if the request does not contain one.
const DEFAULT_SECONDS: u64 = 30;
const MAX_SECONDS: u64 = 300;

const INDEX: &str = "\
/debug/pprof/

profile?seconds=30  CPU profile of all threads; the first one takes 64 MB of memory until the next start
heap                sample of the memory in use, if the program was built with the feature heap-profiles
cmdline             command line of the process, without secrets

View a profile with: go tool pprof http://HOST:PORT/debug/pprof/profile
";

const NO_GO: &str =
    "This server has no Go runtime, and so no such profile. /debug/pprof/ lists the others.\n";

/// Returns the routes below `/debug/pprof/`.
pub fn router() -> Router {
    Router::new()
        .route("/debug/pprof/", any(async || INDEX))
        .route("/debug/pprof/cmdline", any(async || command_line().join("\0")))
        .route("/debug/pprof/profile", any(profile))
        // Profiles contain the names of their functions.
        .route("/debug/pprof/symbol", any(async || "num_symbols: 0\n"))
        .route("/debug/pprof/heap", any(memory))
        .route("/debug/pprof/{*other}", any(async || (StatusCode::NOT_FOUND, NO_GO)))
}

#[derive(Deserialize)]
struct Length {
    seconds: Option<u64>,
}

/// A CPU profile of the next seconds. If the client disconnects, it ends.
async fn profile(Query(length): Query<Length>) -> Response {
    let seconds = length.seconds.filter(|seconds| *seconds > 0).unwrap_or(DEFAULT_SECONDS);
    if seconds > MAX_SECONDS {
        let text = format!("seconds must be at most {MAX_SECONDS}\n");
        return (StatusCode::BAD_REQUEST, text).into_response();
    }
    match cpu::record(Duration::from_secs(seconds)).await {
        Ok(profile) => file("attachment; filename=\"profile\"", profile),
        Err(error) => {
            let code = match error {
                ProfileError::Running => StatusCode::CONFLICT,
                _ => StatusCode::INTERNAL_SERVER_ERROR,
            };
            (code, format!("Could not enable CPU profiling: {error}\n")).into_response()
        }
    }
}

#[cfg(feature = "heap-profiles")]
async fn memory() -> Response {
    match tokio::task::spawn_blocking(heap::profile).await.unwrap_or_else(|error| Err(error.into())) {
        Ok(profile) => file("attachment; filename=\"heap\"", profile),
        Err(error) => {
            (StatusCode::INTERNAL_SERVER_ERROR, format!("Could not write the heap profile: {error:#}\n"))
                .into_response()
        }
    }
}

#[cfg(not(feature = "heap-profiles"))]
async fn memory() -> Response {
    let text = "This program was built without heap profiles. With `make` installed, build one that has them:\n\
                cargo build --release --package etcd-server --features heap-profiles\n";
    (StatusCode::NOT_IMPLEMENTED, text).into_response()
}

fn file(disposition: &'static str, content: Vec<u8>) -> Response {
    let headers =
        [(header::CONTENT_TYPE, "application/octet-stream"), (header::CONTENT_DISPOSITION, disposition)];
    (headers, content).into_response()
}
