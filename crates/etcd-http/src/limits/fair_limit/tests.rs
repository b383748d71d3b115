use std::net::IpAddr;
use std::time::{Duration, Instant};

use super::{FairLimit, Full, Share, User};

const PATIENCE: Duration = Duration::from_secs(5);

/// A limit of 4 with some shares. Each has an address, a size and the second since which it has stalled.
struct Case {
    start: Instant,
    limit: FairLimit,
    shares: Vec<Share>,
}

impl Case {
    fn new(shares: &[(&str, usize, Option<u64>)]) -> Self {
        let limit = FairLimit::new(4, PATIENCE);
        let start = limit.0.start;
        let mut case = Self { start, limit, shares: Vec::new() };
        for (address, size, stalled) in shares {
            let share = case.share(address);
            share.grow_at(*size, Duration::ZERO).unwrap();
            share.set_stalled_since(stalled.map(|second| case.start + Duration::from_secs(second)));
            case.shares.push(share);
        }
        case
    }

    fn share(&self, address: &str) -> Share {
        let address: Option<IpAddr> = (!address.is_empty()).then(|| address.parse().unwrap());
        self.limit.begin(address)
    }

    /// Grows the share of `address` at second 10. Returns the indexes of the shares that end.
    fn grow(&self, address: &str, count: usize) -> Result<Vec<usize>, Full> {
        let share = self.share(address);
        share.grow_at(count, Duration::from_secs(10))?;
        assert!(self.limit.used() <= 4);
        let has_ended = |share: &Share| futures_util::FutureExt::now_or_never(share.ended()).is_some();
        let ended = self.shares.iter().enumerate().filter(|(_, share)| has_ended(share));
        Ok(ended.map(|(index, _)| index).collect())
    }
}

#[test]
fn nothing_ends_while_there_is_room() {
    let case = Case::new(&[("10.0.0.1", 3, Some(0))]);
    assert_eq!(case.grow("10.0.0.2", 1), Ok(vec![]));
    assert_eq!(case.limit.used(), 3, "a dropped share is given back");
    assert_eq!(case.grow("10.0.0.1", 1), Ok(vec![]));
}

#[test]
fn a_share_of_the_address_with_the_highest_usage_ends() {
    // The second share has stalled longer than the first one.
    let one = ("10.0.0.1", 1, Some(9));
    let case = Case::new(&[one, ("10.0.0.1", 1, Some(8)), one, ("10.0.0.2", 1, Some(0))]);
    assert_eq!(case.grow("10.0.0.3", 1), Ok(vec![1]));
    // No more shares end than necessary.
    let case = Case::new(&[("10.0.0.1", 2, None), ("10.0.0.1", 2, Some(9))]);
    assert_eq!(case.grow("10.0.0.3", 2), Ok(vec![1]));
}

#[test]
fn active_shares_do_not_end_for_an_address_with_higher_usage() {
    let case = Case::new(&[("10.0.0.1", 3, None), ("10.0.0.2", 1, Some(6))]);
    assert_eq!(case.grow("10.0.0.1", 1), Err(Full));
    let case = Case::new(&[("10.0.0.1", 2, None), ("10.0.0.2", 2, None)]);
    assert_eq!(case.grow("10.0.0.3", 2), Err(Full), "the same usage as the others");
    assert_eq!(case.grow("10.0.0.3", 5), Err(Full), "more than the limit");
}

#[test]
fn a_share_that_stalls_too_long_ends_for_an_address_with_less_usage() {
    let case = Case::new(&[("10.0.0.1", 2, Some(5)), ("10.0.0.2", 2, Some(4))]);
    assert_eq!(case.grow("10.0.0.3", 3), Ok(vec![0, 1]), "3 would be more than the others use");
    let case = Case::new(&[("10.0.0.1", 2, Some(6)), ("10.0.0.2", 2, Some(5))]);
    assert_eq!(case.grow("10.0.0.1", 1), Ok(vec![1]), "the same usage");
    let case = Case::new(&[("10.0.0.1", 2, Some(6)), ("10.0.0.1", 2, Some(5))]);
    assert_eq!(case.grow("10.0.0.1", 1), Ok(vec![1]), "the same address");
}

#[test]
fn no_share_ends_for_an_address_with_more_usage() {
    // The second share has stalled longest.
    let case = Case::new(&[("10.0.0.1", 3, Some(5)), ("10.0.0.2", 1, Some(0))]);
    assert_eq!(case.grow("10.0.0.1", 1), Ok(vec![0]), "its own share ends instead");
    let case = Case::new(&[("10.0.0.1", 3, None), ("10.0.0.2", 1, Some(0))]);
    assert_eq!(case.grow("10.0.0.1", 1), Err(Full));
}

#[test]
fn a_search_without_a_result_is_not_repeated_at_once() {
    let case = Case::new(&[("10.0.0.1", 4, None)]);
    let share = case.share("10.0.0.1");
    let ms = Duration::from_millis;
    assert_eq!(share.grow_at(1, ms(10_000)), Err(Full));
    // From now on, there would be a result.
    case.shares[0].set_stalled_since(Some(case.start));
    assert_eq!(share.grow_at(1, ms(10_099)), Err(Full), "no search");
    assert_eq!(share.grow_at(1, ms(10_100)), Ok(()));
}

#[test]
fn users_share_a_limit_whatever_their_addresses() {
    let limit = FairLimit::new(3, PATIENCE);
    let shares = [0, 1, 2].map(|_| limit.begin(User::Named("ann".into())));
    shares.iter().for_each(|share| share.grow(1).unwrap());
    assert_eq!(limit.begin(User::Named("ann".into())).grow(1), Err(Full));
    limit.begin(User::Named("bob".into())).grow(1).unwrap();
    assert_eq!(limit.used(), 2);
}

#[test]
fn a_share_that_is_kept_does_not_end() {
    let case = Case::new(&[("10.0.0.1", 2, Some(0)), ("10.0.0.1", 2, Some(9))]);
    case.shares[0].keep().unwrap();
    assert_eq!(case.grow("10.0.0.2", 2), Ok(vec![1]));
    assert_eq!(case.shares[1].keep(), Err(Full), "it has ended");
    assert_eq!(case.grow("10.0.0.2", 3), Err(Full));
}

#[test]
fn a_share_that_has_ended_cannot_grow() {
    let case = Case::new(&[("10.0.0.1", 4, Some(0))]);
    assert_eq!(case.grow("10.0.0.2", 1), Ok(vec![0]));
    assert_eq!(case.shares[0].grow(0), Err(Full));
    drop(case.shares);
    assert_eq!(case.limit.used(), 0);
}

#[test]
fn addresses_of_one_network_count_as_one() {
    for (one, other) in [("2001:db8::1", "2001:db8::2:3"), ("10.0.0.1", "::ffff:10.0.0.1"), ("", "")] {
        // If these were two networks, none would use more than the new one, and no share would end.
        let case = Case::new(&[(one, 2, None), (other, 1, None), ("10.0.0.9", 1, None)]);
        assert_eq!(case.grow("10.0.0.8", 2).map(|ended| ended.len()), Ok(1), "{one} {other}");
    }
    let case = Case::new(&[("2001:db8::1", 2, None), ("2001:db8:0:1::1", 2, None)]);
    assert_eq!(case.grow("10.0.0.8", 2), Err(Full));
}
