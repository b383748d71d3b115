//! A member with a damaged database asks two peers for theirs. The first one is behind.
#![expect(clippy::print_stdout, reason = "an example shows what it does")]

use etcd_membership::{Cluster, Timeline};
use etcd_recovery::{Donor, Request};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let urls = "a=http://10.0.1.10:2380,b=http://10.0.1.11:2380,c=http://10.0.1.12:2380".parse()?;
    let cluster = Cluster::from_urls_map(&urls, "etcd-cluster")?;
    let ids: Vec<_> = cluster.members().map(|member| member.id).collect();
    let timeline: Timeline = "0/5eed".parse()?;

    let request = Request { cluster_id: cluster.id(), member_id: ids[0], timeline, mark: 1000, ticket: 42 };
    for (id, applied) in [(ids[1], 900), (ids[2], 1200)] {
        let donor = Donor { id, cluster: &cluster, timeline, applied, is_in_doubt: false };
        match donor.decide(&request) {
            Ok(()) => println!("{id} sends its database"),
            Err(refusal) => println!("{id} refuses: {refusal}"),
        }
    }
    Ok(())
}
