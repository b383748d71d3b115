//! Lets three empty members found a cluster, and prints the state of each after every round.
//!
//! `cargo run -p etcd-autopilot --example founding`
#![expect(clippy::print_stdout, reason = "an example prints")]

use etcd_autopilot::{Newcomer, Reply, Seed, Settings, SizeError, Step, draw_id};

fn main() -> Result<(), SizeError> {
    let size = "3".parse()?;
    let member = |number: u64| {
        let settings =
            Settings::new(&format!("infra{number}"), vec![format!("http://10.0.1.1{number}:2380")], size);
        // A real member takes a random number, and syncs the id before it uses it.
        (Newcomer::new(draw_id(number + 1)), settings)
    };
    let mut members = [0, 1, 2].map(member);
    for _round in 0..2 {
        let probe = |(newcomer, settings): &(Newcomer, Settings)| Seed {
            url: settings.peer_urls[0].clone(),
            reply: Reply::Profile(newcomer.profile(settings)),
        };
        let seeds: Vec<Seed> = members.iter().map(probe).collect();
        for (newcomer, settings) in &mut members {
            match newcomer.step(settings, None, Ok(&seeds)) {
                Step::Found(cluster) => println!("{} founds the cluster {}", settings.name, cluster.id()),
                _ => println!("{}: {}", settings.name, newcomer.status(settings)),
            }
        }
    }
    Ok(())
}
