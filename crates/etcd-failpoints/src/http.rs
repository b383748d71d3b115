//! The protocol of Go's gofail over HTTP.
//!
//! | request | response |
//! |---|---|
//! | `GET /` | all places, one a line: `name=terms` |
//! | `GET /<name>` | its terms; 404 if it is not set |
//! | `GET /<name>/count` | how many of its actions were begun |
//! | `PUT /<name>` | sets it to the terms in the body |
//! | `PUT /failpoints` | sets several: `name=terms;name=terms` |
//! | `DELETE /<name>` | removes its setting |
//!
//! # Source
//! gofail `runtime/http.go`.

use std::io::{self, Read as _};
use std::thread;

use tiny_http::{ListenAddr, Method, Request, Response, Server};

use crate::Failpoint;
use crate::settings::{self, RESPONDING, Unknown};

/// Maximum size of a request body, in bytes.
const MAX_BODY: u64 = 64 << 10;

/// A status and a body.
type Reply = (u16, String);

/// Listens on `address`, and serves it on a thread of its own until the process ends. Returns the address with
/// the port that was chosen.
pub(crate) fn serve(address: &str) -> io::Result<ListenAddr> {
    let server = Server::http(address).map_err(io::Error::other)?;
    let bound = server.server_addr();
    let serve = move || server.incoming_requests().for_each(respond);
    thread::Builder::new().name("failpoints".to_owned()).spawn(serve)?;
    Ok(bound)
}

fn respond(mut request: Request) {
    let mut body = String::new();
    let read = request.as_reader().take(MAX_BODY).read_to_string(&mut body);
    let name = request.url().trim_start_matches('/').to_owned();
    // A place that was just set to panic must not end the process before the client has its response.
    let _responding = RESPONDING.lock();
    let (status, text) = match (read, request.method()) {
        (Err(error), _) => (400, format!("cannot read the request: {error}\n")),
        (Ok(_), Method::Get) => get(&name),
        (Ok(_), Method::Put) => put(&name, &body),
        (Ok(_), Method::Delete) => delete(&name),
        (Ok(_), _) => (405, "use GET, PUT or DELETE\n".to_owned()),
    };
    // The response is not needed if the client has disconnected.
    let _ = request.respond(Response::from_string(text).with_status_code(status));
}

fn get(name: &str) -> Reply {
    if name.is_empty() {
        return (200, list());
    }
    let (name, wants_count) = name.strip_suffix("/count").map_or((name, false), |name| (name, true));
    match settings::status(name) {
        Ok(Some((_, count))) if wants_count => (200, count.to_string()),
        Ok(Some((terms, _))) => (200, terms + "\n"),
        Ok(None) => (if wants_count { 500 } else { 404 }, format!("failpoint {name} is not set\n")),
        Err(Unknown) => (404, format!("there is no failpoint {name:?}\n")),
    }
}

fn list() -> String {
    let mut lines: Vec<_> = Failpoint::ALL
        .iter()
        .map(|place| {
            let terms = settings::status(place.name()).ok().flatten().map(|(terms, _)| terms);
            format!("{}={}\n", place.name(), terms.unwrap_or_default())
        })
        .collect();
    lines.sort();
    lines.concat()
}

fn put(name: &str, body: &str) -> Reply {
    let is_list = name.eq_ignore_ascii_case("failpoints");
    match if is_list { settings::set_all(body) } else { settings::set(name, body) } {
        Ok(()) => (204, String::new()),
        Err(reason) => (400, reason + "\n"),
    }
}

fn delete(name: &str) -> Reply {
    match settings::clear(name) {
        Ok(true) => (204, String::new()),
        Ok(false) => (400, format!("failpoint {name} is not set\n")),
        Err(Unknown) => (400, format!("there is no failpoint {name:?}\n")),
    }
}
