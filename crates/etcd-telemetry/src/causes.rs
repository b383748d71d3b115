//! The text of an error with its causes.

use std::error::Error;
use std::iter::successors;

/// Returns an error with all its causes in one line.
pub fn with_causes(error: &dyn Error) -> String {
    let texts: Vec<_> = successors(Some(error), |&error| error.source()).map(ToString::to_string).collect();
    texts.join(": ")
}
