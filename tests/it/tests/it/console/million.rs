//! The page with a million keys.

use std::fs;
use std::ops::{Bound, ControlFlow};
use std::path::Path;

use etcd_it::{Browser, Ctl, Server, is_go_3_4};
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::prost::Message as _;
use etcd_storage::{Bucket, Builder, Compression, Options, Storage};
use etcd_testkit::Signal;

use super::{row, serve};
use crate::single_member::SingleMember;

/// Half of the keys are in one folder, and the others in a thousand folders.
const HALF: usize = 500_000;

/// The number of keys that were written in one transaction.
const IN_TRANSACTION: usize = 1000;

/// Adds keys to the database of a stopped member that has none. Requests would take much longer.
fn add_keys(data_dir: &Path, keys: impl Iterator<Item = String>) {
    let path = data_dir.join("member/snap/db");
    let old = Storage::open(Options::new(&path)).unwrap();
    let larger = path.with_extension("larger");
    let mut builder = Builder::create(&larger, Compression::Zstd).unwrap();
    for (number, key) in keys.enumerate() {
        // The first revision of a cluster is 1, without a key.
        let (revision, change) = (number / IN_TRANSACTION + 2, number % IN_TRANSACTION);
        let pair = KeyValue {
            key: key.into(),
            value: "v".into(),
            create_revision: revision as i64,
            mod_revision: revision as i64,
            version: 1,
            ..KeyValue::default()
        };
        let name = [&revision.to_be_bytes()[..], b"_", &change.to_be_bytes()].concat();
        builder.push(Bucket::KEY, &name, &pair.encode_to_vec()).unwrap();
    }
    for bucket in Bucket::ALL {
        let copied = old.range(bucket, Bound::Unbounded, Bound::Unbounded, |name, row| {
            builder.push(bucket, name, row).unwrap();
            ControlFlow::Continue(())
        });
        copied.unwrap();
    }
    let mark = old.durable_index();
    old.close().unwrap();
    let _took = builder.finish(mark).unwrap();
    fs::rename(larger, path).unwrap();
}

#[test]
fn a_million_keys_do_not_freeze_the_page() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the test writes the database format of this server");
        return;
    }
    let Some(mut browser) = Browser::open() else { return };
    let lone = SingleMember::new();
    let server = lone.start();
    server.signal(Signal::TERM);
    let _ended = server.wait();
    let flat = (0..HALF).map(|key| format!("/flat/{key:06}"));
    let tree = (0..HALF).map(|key| format!("/tree/{:03}/{key:06}", key % 1000));
    add_keys(&lone.spec.data_dir, flat.chain(tree));
    let mut server = Server::start(&lone.scratch, lone.arguments());
    // A debug build needs a large part of the deadline for this.
    server.wait_for_output("kvstore restored");
    lone.wait_for_health(&mut server);

    let ctl = Ctl::ours(&[lone.spec.client_url()]);
    let (_console, address) = serve(&ctl, &[]);
    browser.go(&address);
    browser.run("location.hash = '#/keys'");
    browser.wait_for("document.querySelector('.count').innerText === '1,000,000 keys'");
    browser.wait_for(&format!("{}?.innerText.includes('500,000')", row("/flat/")));

    // While a folder is being opened, the page reacts to the next key.
    let focused = "document.activeElement.innerText";
    let press = |key: &str| {
        format!(
            "document.activeElement.dispatchEvent(new KeyboardEvent('keydown', {{ key: '{key}', bubbles: true }}))"
        )
    };
    browser.run(&format!("{}.click()", row("/flat/")));
    browser.run(&press("End"));
    assert_eq!(browser.run(&format!("{focused}.startsWith('/tree/')")), true);
    browser.run(&press("Enter"));
    browser.wait_for(&row("000000"));
    browser.wait_for(&row("000/"));

    // The page only contains the entries that were requested.
    browser.run(&format!("{}.click()", row("More")));
    browser.wait_for(&row("000150"));
    assert_eq!(browser.run("document.querySelectorAll('.row').length < 400"), true);
    browser.run(&format!("{}.click()", row("000150")));
    browser.wait_for("document.querySelector('pre')?.innerText === 'v'");

    // It shows new keys, and finds keys by their prefix.
    assert_eq!(ctl.ok(&["put", "/flat/0000001", "new"]), "OK\n");
    browser.wait_for("document.querySelector('.count').innerText === '1,000,001 keys'");
    browser.wait_for(&row("0000001"));
    browser.run(
        "const input = document.getElementById('prefix'); input.value = '/tree/777/'; input.dispatchEvent(new Event('input'))",
    );
    browser.wait_for("document.querySelector('.count').innerText === '500 keys'");
    browser.wait_for(&row("000777"));
}
