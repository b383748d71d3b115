//! Single steps of the controller, and whole transfers on a modelled disk.

use super::*;

const NONE: f64 = f64::INFINITY;
const SECOND: Duration = Duration::from_secs(1);
const TIMELY: Duration = Duration::from_millis(2);
const DELAYED: Duration = Duration::from_millis(7);

fn writes(timely: usize, delayed: usize) -> Vec<Duration> {
    [vec![TIMELY; timely], vec![DELAYED; delayed]].concat()
}

#[test]
fn the_threshold_is_three_times_the_usual_tail() {
    let millis = Duration::from_millis;
    for (idle, expected) in [
        (Vec::new(), millis(30)),
        (vec![millis(3), millis(1)], millis(9)),
        ([vec![millis(900); 4], vec![millis(2); 496]].concat(), millis(6)),
        (vec![Duration::from_micros(80); 100], millis(1)),
    ] {
        assert_eq!(Controller::new(idle, NONE).threshold, expected);
    }
}

#[test]
fn the_rate_follows_the_writes() {
    // The limit, then for each second: the megabytes that passed, timely writes, delayed writes, and the new rate.
    type Step = (usize, usize, usize, f64);
    let cases: [(&str, f64, &[Step]); 7] = [
        ("no delays, no brake", NONE, &[(900, 0, 0, NONE), (900, 500, 0, NONE)]),
        ("halves what was reached", NONE, &[(800, 50, 1, 400.0), (400, 50, 1, 200.0)]),
        ("at most to a quarter", NONE, &[(800, 0, 50, 200.0)]),
        ("a stalled peer is no measure", NONE, &[(800, 50, 0, NONE), (0, 50, 1, 400.0)]),
        ("never stops", NONE, &[(100, 0, 9, 25.0), (25, 0, 9, 16.0)]),
        ("recovers up to the limit", 300.0, &[(300, 0, 2, 75.0), (75, 128, 0, 150.0), (150, 256, 0, 300.0)]),
        ("a limit below the minimum holds", 5.0, &[(5, 0, 1, 5.0), (5, 500, 0, 5.0)]),
    ];
    for (name, limit, steps) in cases {
        let mut controller = Controller::new(writes(100, 0), limit * 1e6);
        assert_eq!(controller.rate(), limit * 1e6, "{name}");
        for &(megabytes, timely, delayed, expected) in steps {
            controller.update(SECOND, megabytes * 1_000_000, &writes(timely, delayed));
            assert_eq!((controller.rate() / 1e6).round(), expected, "{name}");
        }
    }
}

#[test]
fn the_rate_recovers_without_writes() {
    let mut controller = Controller::new(writes(100, 0), NONE);
    controller.update(SECOND, 200_000_000, &writes(0, 1));
    controller.update(TIME_TO_DOUBLE, 0, &[]);
    assert_eq!(controller.rate().round(), 200e6);
}

#[test]
fn the_rate_recovers_if_slowing_down_does_not_help() {
    let mut controller = Controller::new(writes(100, 0), NONE);
    let rates = [(); 8].map(|()| {
        controller.update(SECOND, 64_000_000, &writes(0, 128));
        (controller.rate() / 1e6).round()
    });
    assert_eq!(rates, [16.0, 16.0, 32.0, 64.0, 128.0, 256.0, 512.0, 1024.0]);
}

#[test]
fn a_long_transfer_delays_less_than_one_write_in_a_hundred() {
    const INTERVALS: usize = 2000;
    const DISK: f64 = 1000e6;
    // Above the rate `harmless`, a fifth of the writes is delayed.
    for (harmless, count) in [(60e6, 5), (300e6, 5), (300e6, 10), (2.0 * DISK, 10)] {
        let mut controller = Controller::new(writes(100, 0), NONE);
        let (mut all_delayed, mut sum) = (0, 0.0);
        for _ in 0..INTERVALS {
            let rate = controller.rate().min(DISK);
            let delayed = if rate > harmless { count / 5 } else { 0 };
            controller.update(SECOND / 50, rate as usize / 50, &writes(count - delayed, delayed));
            (all_delayed, sum) = (all_delayed + delayed, sum + rate);
        }
        assert!(all_delayed * 100 < count * INTERVALS, "{all_delayed} delayed above {harmless}");
        assert!(sum / INTERVALS as f64 >= (harmless / 2.0).min(DISK), "{sum} above {harmless}");
    }
}
