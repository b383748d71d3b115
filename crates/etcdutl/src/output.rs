//! The output formats of etcdutl.

use etcd_cli::{Code, Failure, go, screen, table};
use etcd_mvcc::HashKv;

use crate::status::Status;

/// The values of `--write-out`.
pub(crate) const FORMATS: [&str; 5] = ["fields", "json", "protobuf", "simple", "table"];

/// A result in all formats.
struct Reply {
    titles: &'static [&'static str],
    cells: Vec<String>,
    fields: Vec<(&'static str, String)>,
    json: String,
}

/// Checks that the format exists, before any file is read.
pub(crate) fn check(format: &str) -> Result<(), Failure> {
    if FORMATS.contains(&format) {
        return Ok(());
    }
    Err(Failure::new(Code::BadFeature, "unsupported output format"))
}

/// # Source
/// etcd `etcdutl/etcdutl/printer.go`.
pub(crate) fn print_status(status: &Status, format: &str) -> Result<(), Failure> {
    let Status { hash, revision, total_key, total_size, version } = status;
    let response = Reply {
        titles: &["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"],
        cells: vec![
            format!("{hash:x}"),
            revision.to_string(),
            total_key.to_string(),
            go::size(*total_size),
            version.clone(),
        ],
        fields: vec![
            ("Hash", hash.to_string()),
            ("Revision", revision.to_string()),
            ("Keys", total_key.to_string()),
            ("Size", total_size.to_string()),
            ("Version", version.clone()),
        ],
        json: serde_json::to_string(status)
            .unwrap_or_else(|error| unreachable!("numbers and a text as JSON: {error}")),
    };
    print(&response, format, "snapshot.Status")
}

/// # Source
/// etcd `etcdutl/etcdutl/printer.go`.
pub(crate) fn print_hash(hash: &HashKv, format: &str) -> Result<(), Failure> {
    let HashKv { hash, compact_revision, hash_revision } = hash;
    let response = Reply {
        titles: &["HASH", "HASH REVISION", "COMPACT REVISION"],
        cells: vec![hash.to_string(), hash_revision.to_string(), compact_revision.to_string()],
        fields: vec![
            ("Hash", hash.to_string()),
            ("Hash revision", hash_revision.to_string()),
            ("Compact revision", compact_revision.to_string()),
        ],
        json: format!(
            r#"{{"hash":{hash},"hashRevision":{hash_revision},"compactRevision":{compact_revision}}}"#
        ),
    };
    print(&response, format, "etcdutl.HashKV")
}

fn print(response: &Reply, format: &str, name: &str) -> Result<(), Failure> {
    match format {
        "simple" => screen::print_line(response.cells.join(", ")),
        "json" => screen::print_line(&response.json),
        "table" => {
            screen::print(table::draw(response.titles, std::slice::from_ref(&response.cells)).as_bytes())
        }
        "fields" => response
            .fields
            .iter()
            .try_for_each(|(name, value)| screen::print_line(format_args!("\"{name}\" : {value}"))),
        _ => {
            let values: Vec<&str> = response.fields.iter().map(|(_, value)| value.as_str()).collect();
            let text = format!("marshal unsupported for type {name} ({{{}}})", values.join(" "));
            Err(Failure::new(Code::BadFeature, text))
        }
    }
}
