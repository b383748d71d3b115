//! `cargo run -p etcd-failpoints --features failpoints --example disk`: a write that fails twice.
#![expect(clippy::print_stdout, reason = "an example shows what it does")]

use std::io;

use etcd_failpoints::{Failpoint, try_reach};

fn main() -> Result<(), etcd_failpoints::StartError> {
    // GOFAIL_FAILPOINTS='walBeforeSync=2*return("disk gone")' makes the first two attempts fail.
    etcd_failpoints::start()?;
    for attempt in 1..=3 {
        match write() {
            Ok(()) => println!("attempt {attempt}: written"),
            Err(error) => println!("attempt {attempt}: {error}"),
        }
    }
    Ok(())
}

fn write() -> io::Result<()> {
    try_reach(Failpoint::WalBeforeSync)
}
