//! Prints a duration as Go does: `go_duration 90s` prints `"90s" is 1m30s`.
#![expect(clippy::print_stdout, reason = "a command-line program")]

use etcd_go_syntax::{Quoted, duration, parse_duration};

fn main() -> Result<(), String> {
    let text = std::env::args().nth(1).ok_or("usage: go_duration DURATION")?;
    println!("{} is {}", Quoted(&text), duration(parse_duration(&text)?));
    Ok(())
}
