use proptest::prelude::*;

use super::*;

/// Returns the owner for a name. The first letter is the user, and the number is the connection. Further letters
/// distinguish the clients.
fn owner(name: &str) -> Owner {
    let (user, rest) = name.split_at(1);
    let port = rest.trim_end_matches(char::is_alphabetic).parse().unwrap();
    Owner { user: User::Named(user.into()), connection: Some(([127, 0, 0, 1], port).into()) }
}

/// A table with a clock.
struct Play {
    table: Table,
    start: Instant,
    /// Names by id.
    names: Vec<&'static str>,
}

impl Play {
    fn new(slots: usize) -> Self {
        Self { table: Table::new(slots), start: Instant::now(), names: vec![""] }
    }

    fn at(&self, ms: u64) -> Instant {
        self.start + Duration::from_millis(ms)
    }

    /// Requests slots. Returns `+` for a slot, and `.` for a wait.
    fn request(&mut self, ms: u64, names: &[&'static str]) -> String {
        let now = self.at(ms);
        let ask = |name: &&'static str| {
            self.names.push(name);
            match self.table.request(owner(name), now) {
                Requested::Granted(_) => '+',
                Requested::Waiting(_) => '.',
            }
        };
        names.iter().map(ask).collect()
    }

    fn name(&self, id: Option<Id>) -> &'static str {
        id.map_or("", |id| self.names[id as usize])
    }

    fn id(&self, name: &str) -> Id {
        self.names.iter().position(|known| *known == name).unwrap() as Id
    }

    fn leave(&mut self, name: &str) -> &'static str {
        let next = self.table.leave(self.id(name));
        self.name(next)
    }

    fn displace(&mut self, ms: u64) -> &'static str {
        let displaced = self.table.displace(self.at(ms));
        self.name(displaced)
    }

    fn check(&mut self, ms: u64) -> Vec<&'static str> {
        let displaced = self.table.check(self.at(ms));
        displaced.into_iter().map(|id| self.name(Some(id))).collect()
    }

    fn stalls(&mut self, ms: u64, name: &str) {
        self.table.stalls(self.id(name), self.at(ms));
    }

    fn takes(&mut self, ms: u64, name: &str, bytes: usize) {
        self.table.takes(self.id(name), bytes, self.at(ms));
    }
}

#[test]
fn a_free_place_goes_to_the_smallest_share() {
    let mut play = Play::new(4);
    assert_eq!(play.request(0, &["a1", "a1x", "a2", "b1"]), "++++");
    assert_eq!(play.request(1, &["a1y", "a3", "b2", "c1", "c1x"]), ".....");
    assert_eq!(play.leave("a2"), "c1", "c has none");
    assert_eq!(play.leave("a1"), "a3", "all users have one, but the connection of a1y has one, too");
    assert_eq!(play.leave("c1"), "c1x");
    assert_eq!(play.leave("b1"), "b2");
    assert_eq!(play.leave("a1y"), "", "a client that stops waiting frees no slot");
    assert_eq!(play.leave("b2"), "");
    assert_eq!(play.request(2, &["d1"]), "+");
}

#[test]
fn the_number_of_checks_does_not_depend_on_the_number_of_waiting_clients() {
    let mut play = Play::new(3);
    assert_eq!(play.request(0, &["a1", "b1", "c1"]), "+++");
    ["a1", "b1", "c1"].iter().for_each(|name| play.stalls(0, name));
    assert_eq!(play.request(5000, &["d1", "d2"]), "..");
    assert_eq!(play.check(5000), ["c1", "b1"], "one slot for each waiting client");
    assert_eq!(play.request(5001, &["e1"]), ".");
    for _client in 0..100 {
        assert!(play.check(5249).is_empty(), "all slots were checked a moment ago");
    }
    assert_eq!(play.check(5250), ["a1"]);
}

#[test]
fn who_is_furthest_behind_gives_way_first_and_only_when_a_place_is_wanted() {
    let mut play = Play::new(3);
    assert_eq!(play.request(0, &["a1", "b1", "c1"]), "+++");
    play.stalls(0, "a1");
    play.stalls(500, "b1");
    assert_eq!(play.displace(60_000), "", "no client waits");
    assert_eq!(play.request(2600, &["d1"]), ".");
    assert_eq!(play.displace(2600), "a1");
    assert_eq!(play.displace(2600), "", "one slot is enough for one client");
    assert_eq!(play.request(2600, &["e1"]), ".");
    assert_eq!(play.displace(2600), "b1");
    assert_eq!(play.request(2600, &["f1"]), ".");
    assert_eq!(play.displace(60_000), "", "c1 keeps up, and has no more than f1 would have");
    assert_eq!(play.leave("a1"), "d1");
}

#[test]
fn a_client_has_to_take_as_much_as_it_falls_behind() {
    let mut play = Play::new(2);
    assert_eq!(play.request(0, &["a1", "b1", "c1"]), "++.");
    for second in 0..30 {
        let ms = second * 1000;
        // Both clients read something each second, but a1 too little.
        play.stalls(ms, "a1");
        play.stalls(ms, "b1");
        let displaced = play.displace(ms + 900);
        if !displaced.is_empty() {
            assert_eq!((displaced, second), ("a1", 2));
            return;
        }
        play.takes(ms + 1000, "a1", 64 << 10);
        play.takes(ms + 1000, "b1", 256 << 10);
    }
    panic!("a1 should have given way");
}

#[test]
fn a_larger_share_gives_way_after_a_while() {
    let mut play = Play::new(4);
    assert_eq!(play.request(0, &["a1", "a2", "a2x", "b1"]), "++++");
    assert_eq!(play.request(100, &["c1"]), ".");
    assert_eq!(play.displace(1000), "", "one may become free by itself");
    assert_eq!(play.displace(2100), "a2x", "a has most, and of these the second connection");
    assert_eq!(play.leave("a2x"), "c1");
    assert_eq!(play.request(3000, &["c2"]), ".");
    assert_eq!(play.displace(9000), "", "a would have one and c two");
}

#[test]
fn connections_of_one_user_share_too() {
    let mut play = Play::new(3);
    assert_eq!(play.request(0, &["a1", "a1x", "a1y"]), "+++");
    assert_eq!(play.request(0, &["a2"]), ".");
    assert_eq!(play.displace(2000), "a1y");
    assert_eq!(play.leave("a1y"), "a2");
    assert_eq!(play.request(3000, &["a2x"]), ".");
    assert_eq!(play.displace(9000), "");
}

#[derive(Debug, Clone)]
enum Step {
    Ask(u8),
    Leave(usize),
    Stall(usize),
    Take(usize, usize),
    Displace,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0u8..6).prop_map(Step::Ask),
        2 => any::<usize>().prop_map(Step::Leave),
        2 => any::<usize>().prop_map(Step::Stall),
        2 => (any::<usize>(), 0usize..2_000_000).prop_map(|(at, bytes)| Step::Take(at, bytes)),
        3 => Just(Step::Displace),
    ]
}

proptest! {
    /// There are never too many slots, no slot is free while a client waits, and each holder must release its slot only
    /// once.
    #[test]
    fn places_are_neither_lost_nor_given_twice(steps in prop::collection::vec((step(), 0u64..3000), 1..200)) {
        let mut table = Table::new(3);
        let mut now = Instant::now();
        let (mut held, mut waiting, mut leaving) = (Vec::new(), Vec::new(), Vec::new());
        for (step, ms) in steps {
            now += Duration::from_millis(ms);
            match step {
                Step::Ask(name) => match table.request(owner(&format!("{}{}", ["a", "b"][usize::from(name % 2)], name)), now) {
                    Requested::Granted(id) => held.push(id),
                    Requested::Waiting(id) => waiting.push(id),
                },
                Step::Leave(at) => {
                    let all: Vec<Id> = held.iter().chain(&waiting).copied().collect();
                    let Some(&id) = all.get(at % all.len().max(1)) else { continue };
                    held.retain(|held| *held != id);
                    waiting.retain(|waiting| *waiting != id);
                    leaving.retain(|leaving| *leaving != id);
                    if let Some(next) = table.leave(id) {
                        prop_assert!(waiting.contains(&next));
                        waiting.retain(|waiting| *waiting != next);
                        held.push(next);
                    }
                }
                Step::Stall(at) if !held.is_empty() => table.stalls(held[at % held.len()], now),
                Step::Take(at, bytes) if !held.is_empty() => table.takes(held[at % held.len()], bytes, now),
                Step::Stall(_) | Step::Take(..) => {}
                Step::Displace => {
                    if let Some(id) = table.displace(now) {
                        prop_assert!(held.contains(&id) && !leaving.contains(&id));
                        leaving.push(id);
                        prop_assert!(leaving.len() <= waiting.len());
                    }
                }
            }
            prop_assert!(held.len() <= 3);
            prop_assert!(held.len() == 3 || waiting.is_empty());
            let staying = held.iter().filter(|id| !leaving.contains(id)).count();
            prop_assert_eq!(table.of_user.values().sum::<usize>(), staying);
            prop_assert_eq!(table.of_owner.values().sum::<usize>(), staying);
        }
    }
}
