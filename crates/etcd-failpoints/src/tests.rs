use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use crate::terms::{Action, Term, parse};
use crate::{Failpoint, reach, settings, try_reach};

#[test]
fn terms_are_read_as_gofail_writes_them() {
    let one = |action| Some(vec![Term { count: None, percent: 100.0, action }]);
    let sleep = |millis| one(Action::Sleep(Duration::from_millis(millis)));
    let error = |text: &str| one(Action::Return(Some(text.to_owned())));
    for (text, expected) in [
        ("panic", one(Action::Panic)),
        ("panic(\"now\")", one(Action::Panic)),
        ("off", one(Action::Off)),
        ("print", one(Action::Print)),
        ("return", one(Action::Return(None))),
        ("return()", one(Action::Return(None))),
        ("return(7)", error("7")),
        (r#"return("a)->\"b\"")"#, error("a)->\"b\"")),
        ("sleep(20)", sleep(20)),
        (r#"sleep("20ms")"#, sleep(20)),
        (r#"sleep("1m1.5s")"#, sleep(61_500)),
        ("3*25.0%panic", Some(vec![Term { count: Some(3), percent: 25.0, action: Action::Panic }])),
        ("50%3*panic", Some(vec![Term { count: Some(3), percent: 50.0, action: Action::Panic }])),
        (
            "1*off->panic",
            Some(vec![
                Term { count: Some(1), percent: 100.0, action: Action::Off },
                Term { count: None, percent: 100.0, action: Action::Panic },
            ]),
        ),
    ] {
        assert_eq!(parse(text), expected, "{text}");
    }
    for text in ["", "3", "3*", "x", "panics", "sleep", "sleep(x)", "return(\"a", "panic->", "panic,off"] {
        assert_eq!(parse(text), None, "{text}");
    }
}

#[test]
fn a_place_does_the_first_term_that_applies() {
    let place = Failpoint::WalBeforeSync;
    assert!(try_reach(place).is_ok(), "not set");
    settings::set(place.name(), r#"1*off->2*return("disk gone")->0%panic"#).unwrap();
    let errors: Vec<_> = (0..5).map(|_| try_reach(place).err().map(|error| error.to_string())).collect();
    let gone = Some("disk gone".to_owned());
    assert_eq!(errors, [None, gone.clone(), gone, None, None]);
    assert_eq!(settings::status(place.name()).ok().flatten().unwrap().1, 3);
    assert!(matches!(settings::clear(place.name()), Ok(true)));
    assert!(matches!(settings::status(place.name()), Ok(None)));
}

#[test]
fn a_place_sleeps_and_goes_on() {
    let place = Failpoint::BeforeCommit;
    settings::set(place.name(), r#"1*sleep("30ms")"#).unwrap();
    let begun = Instant::now();
    reach(place);
    assert!(begun.elapsed() >= Duration::from_millis(30));
    settings::set(place.name(), "return").unwrap();
    reach(place);
    assert_eq!(try_reach(place).unwrap_err().to_string(), "failpoint beforeCommit");
    assert!(matches!(settings::clear(place.name()), Ok(true)));
}

#[test]
fn a_list_is_set_as_a_whole_or_not_at_all() {
    let status = |place: Failpoint| settings::status(place.name()).ok().flatten().map(|(terms, _)| terms);
    let (one, two) = (Failpoint::DefragBeforeCopy, Failpoint::DefragBeforeRename);
    for wrong in ["defragBeforeCopy=panic;missing=panic", "defragBeforeCopy=panic;defragBeforeRename"] {
        assert!(settings::set_all(wrong).is_err(), "{wrong}");
        assert_eq!(status(one), None);
    }
    settings::set_all("defragBeforeCopy=sleep(1);defragBeforeRename=0%panic;").unwrap();
    assert_eq!((status(one), status(two)), (Some("sleep(1)".to_owned()), Some("0%panic".to_owned())));
}

/// # Source
/// gofail `runtime/http.go` and its tests.
#[test]
fn the_port_answers_as_gofail_does() {
    let address = crate::http::serve("127.0.0.1:0").unwrap().to_ip().unwrap();
    let ask = |method: &str, path: &str, body: &str| {
        let mut stream = TcpStream::connect(address).unwrap();
        let length = body.len();
        let head =
            format!("{method} {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: {length}");
        write!(stream, "{head}\r\n\r\n{body}").unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        (head[9..12].parse::<u16>().unwrap(), body.to_owned())
    };
    let ok = |text: &str| (200, text.to_owned());
    let done = (204, String::new());
    assert_eq!(ask("GET", "/beforePublishing", "").0, 404);
    assert_eq!(ask("GET", "/beforePublishing/count", "").0, 500);
    assert_eq!(ask("DELETE", "/beforePublishing", "").0, 400);
    assert_eq!(ask("PUT", "/beforePublishing", "2*off"), done);
    reach(Failpoint::BeforePublishing);
    assert_eq!(ask("GET", "/beforePublishing", ""), ok("2*off\n"));
    assert_eq!(ask("GET", "/beforePublishing/count", ""), ok("1"));
    assert_eq!(ask("PUT", "/failpoints", "beforePublishing=off;beforeSyncWatchers=sleep(1)"), done);
    let (status, list) = ask("GET", "/", "");
    assert_eq!((status, list.lines().count()), (200, Failpoint::ALL.len()));
    for line in ["beforePublishing=off", "beforeSyncWatchers=sleep(1)", "walAfterSync="] {
        assert!(list.lines().any(|listed| listed == line), "{line} is not in\n{list}");
    }
    assert!(list.lines().is_sorted());
    assert_eq!(ask("DELETE", "/beforePublishing", ""), done);
    assert_eq!(ask("GET", "/beforePublishing", "").0, 404);
    assert_eq!(ask("PUT", "/beforePublishing", "wrong").0, 400);
    assert_eq!(ask("PUT", "/missing", "off").0, 400);
    assert_eq!(ask("GET", "/missing/count", "").0, 404);
    assert_eq!(ask("POST", "/beforePublishing", "off").0, 405);
}
