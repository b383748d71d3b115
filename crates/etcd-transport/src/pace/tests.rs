//! The pauses of a transfer, at given times.

use super::*;

const MB: usize = 1_000_000;

fn no_writes(_seen: &mut u64) -> Vec<Duration> {
    Vec::new()
}

/// Checks steps of one megabyte: the time at which each ends, and the pause after it, in milliseconds.
fn check(mut paced: RateLimited<()>, steps: &[(u64, f64)]) {
    let start = paced.step.1;
    for &(at, expected) in steps {
        paced.step.0 = MB;
        let pause = paced.end_step(start + Duration::from_millis(at));
        assert_eq!((pause.as_secs_f64() * 1e3).round(), expected, "at {at} ms");
    }
}

#[test]
fn only_transfers_above_their_limit_pause() {
    check(RateLimited::new((), no_writes, None), &[(0, 0.0), (0, 0.0), (30, 0.0), (30, 0.0)]);
    // A megabyte takes 10 ms. After a long stall, only the slack is made up for.
    let limit = NonZeroU64::new(100 * MB as u64);
    check(
        RateLimited::new((), no_writes, limit),
        &[(0, 10.0), (14, 6.0), (31, 0.0), (31, 9.0), (900, 0.0), (900, 8.0)],
    );
}

#[test]
fn a_delayed_write_halves_the_rate() {
    let second_is_slow = |seen: &mut u64| {
        *seen += 1;
        vec![Duration::from_millis(if *seen == 2 { 50 } else { 1 })]
    };
    // The first interval has 100 MB/s.
    check(RateLimited::new((), second_is_slow, None), &[(10, 0.0), (20, 8.0), (30, 18.0)]);
}

#[test]
fn all_bytes_pass() {
    let mut writer = RateLimited::new(Vec::new(), no_writes, None);
    writer.write_all(&vec![7; STEP + 5]).unwrap();
    let written = writer.into_inner();
    let mut read = Vec::new();
    RateLimited::new(written.as_slice(), no_writes, None).read_to_end(&mut read).unwrap();
    assert_eq!(read, vec![7; STEP + 5]);
}
