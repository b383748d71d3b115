//! The current settings of all places, and the actions.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};

use crate::Failpoint;
use crate::terms::{self, Action, Term};

/// One setting for each place. Counts and percentages are kept by the crate `fail`, under the same names.
static SETTINGS: [RwLock<Option<Setting>>; Failpoint::ALL.len()] =
    [const { RwLock::new(None) }; Failpoint::ALL.len()];

/// Held while the process must not end, because a test waits for a response.
pub(crate) static RESPONDING: Mutex<()> = Mutex::new(());

struct Setting {
    /// The terms as they were given.
    text: String,
    actions: Vec<Action>,
    /// How many actions were begun.
    begun: AtomicUsize,
}

/// The request names no place.
pub(crate) struct Unknown;

/// Sets `<place>=<terms>;<place>=<terms>…`: all of them, or none if there is an error.
pub(crate) fn set_all(list: &str) -> Result<(), String> {
    let mut settings = Vec::new();
    for item in list.split(';').filter(|item| !item.is_empty()) {
        let (name, text) = item.split_once('=').ok_or_else(|| format!("{item:?} is not <place>=<terms>"))?;
        settings.push(check(name, text)?);
    }
    settings.into_iter().try_for_each(|(place, text, terms)| apply(place, text, terms))
}

/// Sets one place.
pub(crate) fn set(name: &str, text: &str) -> Result<(), String> {
    let (place, text, terms) = check(name, text)?;
    apply(place, text, terms)
}

fn check<'a>(name: &str, text: &'a str) -> Result<(Failpoint, &'a str, Vec<Term>), String> {
    let place = Failpoint::named(name).ok_or_else(|| format!("there is no failpoint {name:?}"))?;
    let terms = terms::parse(text).ok_or_else(|| format!("cannot read the terms {text:?} of {name}"))?;
    Ok((place, text, terms))
}

fn apply(place: Failpoint, text: &str, terms: Vec<Term>) -> Result<(), String> {
    let mut setting = SETTINGS[place as usize].write();
    // `fail` chooses a term, and returns its number.
    let numbered = terms.iter().enumerate().map(|(number, term)| {
        let count = term.count.map(|count| format!("{count}*")).unwrap_or_default();
        format!("{}%{count}return({number})", term.percent)
    });
    fail::cfg(place.name(), &numbered.collect::<Vec<_>>().join("->"))?;
    let actions = terms.into_iter().map(|term| term.action).collect();
    *setting = Some(Setting { text: text.to_owned(), actions, begun: AtomicUsize::new(0) });
    Ok(())
}

/// Removes the setting of a place. Returns whether there was one.
pub(crate) fn clear(name: &str) -> Result<bool, Unknown> {
    let place = Failpoint::named(name).ok_or(Unknown)?;
    let mut setting = SETTINGS[place as usize].write();
    fail::remove(place.name());
    Ok(setting.take().is_some())
}

/// Returns the terms of a place, and how many actions it has begun; `None` if it is not set.
pub(crate) fn status(name: &str) -> Result<Option<(String, usize)>, Unknown> {
    let place = Failpoint::named(name).ok_or(Unknown)?;
    let setting = SETTINGS[place as usize].read();
    Ok(setting.as_ref().map(|setting| (setting.text.clone(), setting.begun.load(Ordering::Relaxed))))
}

/// Does the first action of `place` that applies now.
pub(crate) fn act(place: Failpoint) -> io::Result<()> {
    if let Some(time) = begin(place)? {
        thread::sleep(time);
    }
    Ok(())
}

/// Like [`act`], but sleeps without blocking the thread.
pub(crate) async fn act_async(place: Failpoint) {
    if let Ok(Some(time)) = begin(place) {
        tokio::time::sleep(time).await;
    }
}

/// Does the first action that applies now, except that the caller must sleep for the returned time.
fn begin(place: Failpoint) -> io::Result<Option<Duration>> {
    match next_action(place) {
        None | Some(Action::Off) => {}
        Some(Action::Sleep(time)) => return Ok(Some(time)),
        Some(Action::Return(text)) => {
            let text = text.unwrap_or_else(|| format!("failpoint {}", place.name()));
            let kind =
                if text.contains("no space") { io::ErrorKind::StorageFull } else { io::ErrorKind::Other };
            return Err(io::Error::new(kind, text));
        }
        Some(Action::Print) => print(&format!("failpoint print: {}", place.name())),
        Some(Action::Panic) => {
            // A Rust panic would unwind, and the member would stop cleanly. A Go panic ends the process at once.
            let _nobody_waits = RESPONDING.lock();
            print(&format!("panic: failpoint panic: {}", place.name()));
            std::process::exit(2);
        }
    }
    Ok(None)
}

fn next_action(place: Failpoint) -> Option<Action> {
    let setting = SETTINGS[place as usize].read();
    let setting = setting.as_ref()?;
    let action = setting.actions.get(chosen_term(place)?)?.clone();
    setting.begun.fetch_add(1, Ordering::Relaxed);
    Some(action)
}

fn chosen_term(place: Failpoint) -> Option<usize> {
    fail::fail_point!(place.name(), |number| number?.parse().ok());
    None
}

#[expect(clippy::print_stderr, reason = "tests read it, whatever the settings of the log are")]
fn print(line: &str) {
    eprintln!("{line}");
}
