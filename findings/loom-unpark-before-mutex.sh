#!/usr/bin/env bash
# loom 0.7.3.
#
# In the standard library, an `unpark` makes the next `park` of that thread return at once, whatever the thread does in
# between. In loom, the token is lost if the thread has to wait for a mutex first. loom then reports a deadlock in a
# correct program. Without the mutex, it accepts the same program.
#
# Seen:
#   without a mutex: ok
#   with a mutex: deadlock reported
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cargo init --quiet --vcs none --name probe
echo 'loom = "=0.7.3"' >>Cargo.toml
cat >src/main.rs <<'END'
use loom::sync::{Mutex, atomic::{AtomicBool, Ordering}};

fn main() {
    let locks = std::env::args().nth(1).is_some();
    loom::model(move || {
        let shared = std::sync::Arc::new((Mutex::new(()), AtomicBool::new(false)));
        let (main, other) = (loom::thread::current(), shared.clone());
        main.unpark();
        loom::thread::spawn(move || {
            let _guard = locks.then(|| other.0.lock().unwrap());
            other.1.store(true, Ordering::SeqCst);
        });
        shared.1.load(Ordering::SeqCst);
        drop(locks.then(|| shared.0.lock().unwrap()));
        loom::thread::park();
    });
}
END
cargo build --quiet
outcome() {
    if output=$(target/debug/probe "$@" 2>&1); then echo ok; elif [[ $output == *deadlock* ]]; then echo 'deadlock reported'; fi
}
printf 'without a mutex: %s\nwith a mutex: %s\n' "$(outcome)" "$(outcome mutex)" | tee seen
printf 'without a mutex: ok\nwith a mutex: deadlock reported\n' | diff - seen
