//! Converts a stopped member of Go's etcd. The argument is its data directory.
#![expect(clippy::print_stdout, reason = "an example")]

use std::path::PathBuf;

use etcd_convert::{Conversion, Kind, Location};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let data_dir = PathBuf::from(std::env::args_os().nth(1).ok_or("usage: to_rust DATA_DIR")?);
    let conversion = Conversion::new(Location::new(&data_dir, None), Kind::Rust);
    if let Some(prepared) = conversion.prepare()? {
        let kept = prepared.run()?;
        println!("the original is in {}", kept.display());
    }
    Ok(())
}
