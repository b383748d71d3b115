//! Starts three members of the server in `ETCD_BIN`, and prints their common revision and hash.
#![expect(clippy::print_stdout, reason = "the example prints its result")]

fn main() {
    let mut cluster = etcd_it::start(etcd_it::cluster(3));
    let runtime = etcd_it::runtime();
    let (revision, hash) = cluster.equal_hashes(&runtime);
    println!("{} agree on revision {revision} and hash {hash:08x}", cluster.client_urls().join(", "));
}
