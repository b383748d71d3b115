//! A member of three finds a corrupt row, and then a corrupt log. It has no cluster size.
#![expect(clippy::print_stdout, reason = "an example shows what it does")]

use etcd_convert::Location;
use etcd_recovery::Damage;
use etcd_repair::{Intent, Options, Plan, Repair, RepairError};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let data_dir = tempfile::tempdir()?;
    let repair = Repair::new(Options {
        location: Location::new(data_dir.path(), None),
        name: "a".to_owned(),
        peer_urls: vec!["http://10.0.1.10:2380".to_owned()],
        initial_cluster: "a=http://10.0.1.10:2380,b=http://10.0.1.11:2380,c=http://10.0.1.12:2380".to_owned(),
        may_repair: true,
        has_autopilot: false,
    });

    repair.note(&Damage::database("a row does not match its checksum").into());
    assert_eq!(repair.plan(Intent::Resume)?, Plan::Fetch);
    println!("{}", repair.monitor().status());

    repair.note(&Damage::log("a segment is missing").into());
    if let Err(RepairError::NeedsOperator { reason, hint }) = repair.plan(Intent::Resume) {
        println!("{reason}\n{}", hint.join("\n"));
    }
    Ok(())
}
