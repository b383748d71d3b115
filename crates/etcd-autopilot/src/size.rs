//! The number of voters that a cluster should have.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The largest size. It limits the length of a profile, which lists all members.
const MAX: u64 = 15;

/// The number of voters that a cluster should have: odd, and at most 15.
///
/// An even size tolerates no more failures than the next smaller one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u64")]
pub struct Size(usize);

/// The number or text is not a valid [`Size`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the cluster size must be an odd number from 1 to {MAX}")]
#[non_exhaustive]
pub struct SizeError;

impl Size {
    /// Returns the number of voters.
    pub const fn get(self) -> usize {
        self.0
    }
}

impl TryFrom<u64> for Size {
    type Error = SizeError;

    fn try_from(number: u64) -> Result<Self, SizeError> {
        let is_valid = number % 2 == 1 && number <= MAX;
        usize::try_from(number).ok().filter(|_| is_valid).map(Self).ok_or(SizeError)
    }
}

impl FromStr for Size {
    type Err = SizeError;

    /// Parses a decimal number. White space around it is ignored, because a file may end with a line break.
    fn from_str(text: &str) -> Result<Self, SizeError> {
        text.trim().parse::<u64>().map_err(|_| SizeError)?.try_into()
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_small_odd_numbers_are_sizes() {
        for (text, size) in [("1", 1), ("3\n", 3), ("15", 15)] {
            assert_eq!(text.parse().map(Size::get), Ok(size));
        }
        for text in ["", "0", "2", "17", "-1", "three"] {
            assert_eq!(text.parse::<Size>(), Err(SizeError), "{text}");
            assert!(serde_json::from_str::<Size>(text).is_err(), "{text}");
        }
    }
}
