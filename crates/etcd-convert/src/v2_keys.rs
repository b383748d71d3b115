//! Finds keys of the v2 API, which are not converted.

use std::collections::BTreeMap;
use std::io;

use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{self, EntryType};
use etcd_proto::{etcdserverpb, snappb};
use serde_json::Value;

use crate::Location;
use crate::files::{self, At as _, FileError};
use crate::state::State;

/// The names in the root directory of the clients, and whether each can be a directory.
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

fn in_snapshot(location: &Location, state: &State) -> Result<Names, FileError> {
    let newest = location.snap_file(state.log.mark.term, state.log.mark.index);
    let found = files::list(&location.snap, &[".snap"])?.into_iter().rfind(|path| *path <= newest);
    let Some(path) = found else { return Ok(Names::new()) };
    let read = || -> io::Result<Value> {
        let file = snappb::Snapshot::decode(std::fs::read(&path)?.as_slice())?;
        let tree = raftpb::Snapshot::decode(file.data)?.data;
        Ok(if tree.is_empty() { Value::Null } else { serde_json::from_slice(&tree)? })
    };
    let tree = read().at("read", &path)?;
    let nodes = tree.pointer("/Root/Children/1/Children").and_then(Value::as_object).into_iter().flatten();
    Ok(nodes.map(|(name, node)| (name.clone(), !node["Children"].is_null())).collect())
}

/// Adds the name that a request may create, or removes one that it certainly deletes.
fn apply(names: &mut Names, request: &etcdserverpb::Request, is_committed: bool) {
    // The records of members have another path.
    let Some(path) = request.path.strip_prefix("/1").filter(|path| path.is_empty() || path.starts_with('/'))
    else {
        return;
    };
    let path = path.trim_start_matches('/');
    let (name, is_nested) = path.split_once('/').map_or((path, false), |(name, _)| (name, true));
    let is_certain = is_committed && !is_nested && request.prev_value.is_empty() && request.prev_index == 0;
    match request.method.as_str() {
        "PUT" | "POST" => {
            *names.entry(name.to_owned()).or_default() |=
                is_nested || request.dir || request.method == "POST";
        }
        "DELETE" if is_certain && (request.recursive || names.get(name) == Some(&false)) => {
            _ = names.remove(name)
        }
        _ => {}
    }
}
