//! The ways out for a member that cannot repair itself.

use std::path::Path;

use crate::known::Known;
use crate::marker::{Finding, Marker};
use crate::{Options, RepairError, history, kept};

/// The member is the only one, or is about to become that.
pub(crate) fn without_copy(options: &Options, finding: &Finding) -> RepairError {
    let location = &options.location;
    let wal_dir =
        if location.has_wal_dir() { format!(" --wal-dir={}", path(&location.wal)) } else { String::new() };
    let mut hint = vec![
        "no data was changed; restore a backup into a new data directory:".to_owned(),
        "  etcdutl snapshot restore BACKUP --data-dir=NEW".to_owned(),
        "or save what is still readable as a backup, and list what is lost:".to_owned(),
        format!("  etcdutl salvage {}{wal_dir} --output=BACKUP", path(&location.root)),
    ];
    let kept = kept::directory(location);
    if !location.database.exists() && kept.join("db").exists() {
        hint.push(format!(
            "a repair has moved a database and its values to {}; before a salvage, move them back to {}",
            path(&kept),
            path(&location.snap)
        ));
    }
    RepairError::NeedsOperator { reason: format!("{}; no other member has a copy", finding.reason), hint }
}

/// A new cluster is forced on a database that was found corrupt. If its peers have outvoted it, no checksum shows that.
pub(crate) fn forced_with(marker: &Path) -> RepairError {
    let hint = vec![
        "no data was changed; force the new cluster on another member, or restore a backup".to_owned(),
        "to go on with data that may be wrong, read the marker, and delete it:".to_owned(),
        format!("  rm {}", path(marker)),
    ];
    let reason = "--force-new-cluster: the database of this member was found corrupt".to_owned();
    RepairError::NeedsOperator { reason, hint }
}

/// Both places for corrupt databases have one that must not be deleted automatically.
pub(crate) fn without_room(first: &Path, second: &Path) -> RepairError {
    let reason =
        "the database is corrupt, and two earlier ones of an unknown or other timeline are still kept";
    let hint = format!("move or delete {} and {}, and start the member again", path(first), path(second));
    RepairError::NeedsOperator { reason: reason.to_owned(), hint: vec![hint] }
}

/// The member could fetch a database, but must not.
pub(crate) fn turned_off(finding: &Finding) -> RepairError {
    let hint = "start it without --auto-repair=false; it then gets a database from a peer, and keeps its id";
    RepairError::NeedsOperator { reason: finding.reason.clone(), hint: vec![hint.to_owned()] }
}

/// The id is retired, and no autopilot replaces it.
pub(crate) fn replace_by_hand(options: &Options, finding: &Finding, known: &Known) -> RepairError {
    let location = &options.location;
    // The directory may be that of another member, which must stay.
    let at_own_url =
        known.peers.iter().find(|peer| peer.has_any(&options.peer_urls)).and_then(|peer| peer.id);
    let mut hint = vec![
        "this member must not vote with these files again; while the others have a quorum, run:".to_owned(),
    ];
    match at_own_url.or_else(|| known.id.filter(|_| finding.marker != Marker::Copied)) {
        Some(id) => hint.push(format!("  etcdctl member remove {id}")),
        None if finding.marker == Marker::Copied => {}
        None => hint.push("  etcdctl member remove ID-OF-THIS-MEMBER".to_owned()),
    }
    hint.push(format!(
        "  etcdctl member add {} --peer-urls={}",
        word(&options.name),
        word(&options.peer_urls.join(","))
    ));
    let suffix = format!("corrupt-{}", history::now().as_secs());
    let wal = (location.has_wal_dir() && location.wal.is_dir()).then_some(&location.wal);
    for directory in wal.into_iter().chain([&location.member]) {
        let aside = directory.components().as_path().with_added_extension(&suffix);
        hint.push(format!("  mv {} {}", path(directory), path(&aside)));
    }
    hint.push(
        "then start it with --initial-cluster-state=existing, and with the --initial-cluster that `member add` prints"
            .to_owned(),
    );
    RepairError::NeedsOperator { reason: finding.reason.clone(), hint }
}

fn path(path: &Path) -> String {
    word(&path.to_string_lossy())
}

/// Quotes a text for the shell, if that is necessary.
fn word(text: &str) -> String {
    if text.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-:,=+@".contains(letter)) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_the_shell() {
        assert_eq!(word("/var/lib/etcd-1"), "/var/lib/etcd-1");
        assert_eq!(word("my data's $HOME"), r"'my data'\''s $HOME'");
    }
}
