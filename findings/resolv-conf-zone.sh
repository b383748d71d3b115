#!/usr/bin/env bash
# resolv-conf 0.7.6, the parser that hickory-resolver uses for /etc/resolv.conf.
#
# A link-local name server needs its interface, and Linux allows `-`, `_` and `.` in that name. Routers call their bridge
# `br-lan`, and VLANs are `eth0.100`. The crate only accepts letters and digits there. `Config::parse` then refuses the
# whole file, although the next line has an ordinary server.
#
# Seen:
#   eth0: 2 servers
#   br-lan: error
#   eth0.100: error
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cargo init --quiet --vcs none --name probe
echo 'resolv-conf = "=0.7.6"' >>Cargo.toml
cat >src/main.rs <<'END'
fn main() {
    for interface in ["eth0", "br-lan", "eth0.100"] {
        let file = format!("nameserver fe80::1%{interface}\nnameserver 192.0.2.53\n");
        match resolv_conf::Config::parse(file) {
            Ok(config) => println!("{interface}: {} servers", config.nameservers.len()),
            Err(_) => println!("{interface}: error"),
        }
    }
}
END
cargo run --quiet | tee seen
printf 'eth0: 2 servers\nbr-lan: error\neth0.100: error\n' | diff - seen
