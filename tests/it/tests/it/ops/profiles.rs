//! `--enable-pprof`: profiles in the format of the tool `pprof`.

use std::io::Read as _;
use std::sync::atomic::{AtomicBool, Ordering};

use etcd_it::{DEADLINE, is_go_3_4};
use etcd_testkit::wait_until;

use crate::single_member::SingleMember;

/// Returns status and body of a path of the client port.
fn get(lone: &SingleMember, path: &str) -> (u16, Vec<u8>) {
    let url = format!("{}{path}", lone.spec.client_url());
    let mut response = ureq::get(&url).config().http_status_as_error(false).build().call().unwrap();
    (response.status().as_u16(), response.body_mut().read_to_vec().unwrap())
}

/// Decompresses a profile, so that tests can search for its strings.
fn texts(profile: &[u8]) -> String {
    let mut message = Vec::new();
    flate2::read::GzDecoder::new(profile).read_to_end(&mut message).unwrap();
    String::from_utf8_lossy(&message).into_owned()
}

/// Returns the strings of a CPU profile of one second, in which the member writes its metrics.
fn cpu_profile(lone: &SingleMember) -> String {
    let is_done = AtomicBool::new(false);
    let (status, profile) = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                let _page = get(lone, "/metrics");
            }
        });
        let profile = get(lone, "/debug/pprof/profile?seconds=1");
        is_done.store(true, Ordering::Relaxed);
        profile
    });
    assert_eq!(status, 200, "{}", String::from_utf8_lossy(&profile));
    texts(&profile)
}

#[test]
fn cpu_profiles_name_the_functions_of_the_server() {
    let lone = SingleMember::new();
    let _server = lone.start_with(&["--enable-pprof"]);
    let function = if is_go_3_4() { "runtime." } else { "etcd_metrics::" };
    // On a busy machine, a second has few samples.
    let sampled = wait_until(function, DEADLINE, || {
        let texts = cpu_profile(&lone);
        assert!(texts.contains("samples") && texts.contains("nanoseconds"), "{texts}");
        if texts.contains(function) { Ok(()) } else { Err("it is not in the profile".to_owned()) }
    });
    sampled.unwrap();

    let (status, arguments) = get(&lone, "/debug/pprof/cmdline");
    assert_eq!(status, 200);
    assert!(String::from_utf8_lossy(&arguments).contains("--enable-pprof"));
}

/// `etcd-telemetry` tests the profiles of a build with this feature.
#[test]
fn heap_profiles_say_which_build_has_them() {
    if is_go_3_4() {
        return;
    }
    let lone = SingleMember::new();
    let _server = lone.start_with(&["--enable-pprof"]);
    let (status, text) = get(&lone, "/debug/pprof/heap");
    let text = String::from_utf8_lossy(&text);
    assert!(status == 501 && text.contains("--features heap-profiles"), "{status} {text}");
}

#[test]
fn profiles_are_off_by_default() {
    let lone = SingleMember::new();
    let _server = lone.start();
    assert_eq!(get(&lone, "/debug/pprof/").0, 404);
    assert_eq!(get(&lone, "/debug/pprof/profile?seconds=1").0, 404);
}
