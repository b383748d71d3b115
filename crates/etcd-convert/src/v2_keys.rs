//! Finds keys of the v2 API, which are not converted.

use std::collections::BTreeMap;
use std::io;

use etcd_apply::{Envelope, Request};
use etcd_files::{At as _, FileError};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{self, EntryType};
use etcd_proto::{etcdserverpb, snappb};
use serde_json::Value;

use crate::Location;
use crate::state::State;

/// The paths of the clients' keys and directories without the first `/`, and whether each can be a directory.
type Names = BTreeMap<String, bool>;

/// Returns a key or directory of a member of Go's etcd. They are in its `.snap` file and in the entries after it.
///
/// The result can be a key that has expired, or whose write has failed. A key that exists is never missed.
pub(crate) fn find(location: &Location, state: &State) -> Result<Option<String>, FileError> {
    let mut names = in_snapshot(location, state)?;
    let committed = state.log.hard_state.commit.max(state.mark.index);
    for entry in state.log.entries.iter().filter(|entry| entry.r#type() == EntryType::EntryNormal) {
        if let Ok(request) = etcdserverpb::Request::decode(entry.data.clone()) {
            apply(&mut names, &request, entry.index <= committed);
        }
    }
    Ok(names.into_keys().next().map(|name| format!("/{name}")))
}

/// Returns a key that a member of this server may have written after the last commit of its database.
pub(crate) fn unapplied(state: &State) -> Option<String> {
    let mut names = Names::new();
    for entry in state.log.entries.iter().filter(|entry| entry.index > state.mark.index) {
        if let Ok(Envelope { request: Request::V2(request), .. }) = Envelope::decode(entry.data.clone()) {
            apply(&mut names, &request, entry.index <= state.log.hard_state.commit);
        }
    }
    names.into_keys().next().map(|name| format!("/{name}"))
}

fn in_snapshot(location: &Location, state: &State) -> Result<Names, FileError> {
    let newest = location.snap_file(state.log.mark.term, state.log.mark.index);
    let found = etcd_files::list(&location.snap, &[".snap"])?.into_iter().rfind(|path| *path <= newest);
    let Some(path) = found else { return Ok(Names::new()) };
    let read = || -> io::Result<Value> {
        let file = snappb::Snapshot::decode(std::fs::read(&path)?.as_slice())?;
        let tree = raftpb::Snapshot::decode(file.data)?.data;
        Ok(if tree.is_empty() { Value::Null } else { serde_json::from_slice(&tree)? })
    };
    let tree = read().at("read", &path)?;
    let mut names = Names::new();
    if let Some(root) = tree.pointer("/Root/Children/1") {
        add_children(&mut names, "", root);
    }
    Ok(names)
}

/// Adds all nodes below `directory`. `prefix` is its path with a final `/`, or empty.
fn add_children(names: &mut Names, prefix: &str, directory: &Value) {
    for (name, node) in directory["Children"].as_object().into_iter().flatten() {
        names.insert(format!("{prefix}{name}"), !node["Children"].is_null());
        add_children(names, &format!("{prefix}{name}/"), node);
    }
}

/// Adds the names that a request may create, or removes those that it certainly deletes.
fn apply(names: &mut Names, request: &etcdserverpb::Request, is_committed: bool) {
    // The records of members have another path.
    let Some(path) = request.path.strip_prefix("/1").filter(|path| path.is_empty() || path.starts_with('/'))
    else {
        return;
    };
    let path = path.trim_matches('/');
    let is_certain = is_committed && request.prev_value.is_empty() && request.prev_index == 0;
    match request.method.as_str() {
        "PUT" => add(names, path, request.dir),
        // The server chooses the name, so only a recursive delete certainly removes this key.
        "POST" => add(names, &format!("{path}/"), request.dir),
        "DELETE" if is_certain => delete(names, path, request),
        _ => {}
    }
}

fn add(names: &mut Names, path: &str, is_directory: bool) {
    *names.entry(path.to_owned()).or_default() |= is_directory;
    for (end, _) in path.match_indices('/') {
        names.insert(path[..end].to_owned(), true);
    }
}

fn delete(names: &mut Names, path: &str, request: &etcdserverpb::Request) {
    // `0` is the character after `/`.
    let below = format!("{path}/")..format!("{path}0");
    let is_empty = names.range(below.clone()).next().is_none();
    if request.recursive || (is_empty && (request.dir || names.get(path) == Some(&false))) {
        names.remove(path);
        names.extract_if(below, |_, _| true).for_each(drop);
    }
}
