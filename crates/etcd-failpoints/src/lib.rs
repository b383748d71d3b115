//! Failpoints: named places in a member where a test can make it panic, sleep or return an error.
//!
//! The code calls [`reach`] or [`try_reach`] with a [`Failpoint`]. Both do nothing, and cost nothing, unless the
//! crate is built with the feature `failpoints`. Then [`start`] reads the settings from the environment and
//! opens a port for more, in the protocol of Go's gofail, which etcd's own fault injection uses.
//!
//! A setting is a list of terms. The first term that applies is executed: `2*sleep("1s")->50%panic`. The
//! README lists the actions.

mod failpoint;
#[cfg(feature = "failpoints")]
mod http;
#[cfg(feature = "failpoints")]
mod settings;
#[cfg(feature = "failpoints")]
mod terms;

use std::io;

pub use self::failpoint::Failpoint;

/// The settings in the environment cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// A place does not exist, or its terms cannot be read.
    #[error("cannot use GOFAIL_FAILPOINTS: {reason}")]
    Settings {
        /// The error.
        reason: String,
    },
    /// The port for settings cannot be opened.
    #[error("cannot listen on {address} for GOFAIL_HTTP: {reason}")]
    Listen {
        /// The value of the variable.
        address: String,
        /// The error.
        reason: String,
    },
}

/// Sets the places that `GOFAIL_FAILPOINTS` names, and serves the protocol at the address in `GOFAIL_HTTP`.
///
/// Does nothing without the feature `failpoints`.
///
/// # Errors
/// If a variable has a value that cannot be used.
#[cfg_attr(
    not(feature = "failpoints"),
    expect(clippy::missing_const_for_fn, reason = "not with the feature")
)]
pub fn start() -> Result<(), StartError> {
    #[cfg(feature = "failpoints")]
    {
        if let Ok(list) = std::env::var("GOFAIL_FAILPOINTS") {
            settings::set_all(&list).map_err(|reason| StartError::Settings { reason })?;
        }
        if let Ok(address) = std::env::var("GOFAIL_HTTP") {
            let served = http::serve(&address);
            served.map_err(|error| StartError::Listen { address, reason: error.to_string() })?;
        }
    }
    Ok(())
}

/// Runs the action of `place`. A place that is set to return an error does nothing here.
#[inline]
pub fn reach(place: Failpoint) {
    let _ = try_reach(place);
}

/// Like [`reach`], for code that must not block its thread. Needs a Tokio runtime.
#[inline]
#[cfg_attr(not(feature = "failpoints"), expect(clippy::unused_async, reason = "not with the feature"))]
pub async fn reach_async(place: Failpoint) {
    #[cfg(feature = "failpoints")]
    settings::act_async(place).await;
    let _ = place;
}

/// Runs the action of `place`.
///
/// # Errors
/// If it is set to return an error.
#[inline]
pub fn try_reach(place: Failpoint) -> io::Result<()> {
    #[cfg(feature = "failpoints")]
    settings::act(place)?;
    let _ = place;
    Ok(())
}

#[cfg(all(test, feature = "failpoints"))]
mod tests;
