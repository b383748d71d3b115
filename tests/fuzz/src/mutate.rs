//! Changes inputs at random, in the same way in each run.
//!
//! Without a fuzzing engine, `bolero` cannot do this: its inputs are different in each run, and are not derived from the
//! seeds, so they pass no checksum.

use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};

/// Longer inputs are cut.
const MAX_BYTES: usize = 64 << 10;
/// Bytes with a special meaning in some formats.
const SPECIAL: [&[u8]; 12] = [
    b"\0",
    b"\xff",
    b"\x7f",
    b"\x80",
    b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
    b"{",
    b"\"",
    b"%",
    b"=",
    b"&",
    b",",
    b"\n",
];

/// Changes bytes at random. The same seed gives the same changes.
#[derive(Debug)]
pub(crate) struct Mutator(StdRng);

impl Mutator {
    /// Creates a mutator with a seed.
    pub(crate) fn new(seed: u64) -> Self {
        Self(StdRng::seed_from_u64(seed))
    }

    /// Returns one of the inputs, changed in one to eight places.
    ///
    /// # Panics
    /// If there are no inputs.
    pub(crate) fn next(&mut self, inputs: &[Vec<u8>]) -> Vec<u8> {
        let mut data = inputs[self.0.random_range(0..inputs.len())].clone();
        for _ in 0..self.0.random_range(1..=8) {
            self.change(&mut data, inputs);
        }
        data.truncate(MAX_BYTES);
        data
    }

    fn change(&mut self, data: &mut Vec<u8>, inputs: &[Vec<u8>]) {
        let random = &mut self.0;
        let at = random.random_range(0..=data.len());
        let until = random.random_range(at..=data.len().min(at + 32));
        match random.random_range(0..7) {
            0 if at < data.len() => data[at] ^= 1 << random.random_range(0..8),
            1 if at < data.len() => data[at] = random.random(),
            2 => drop(data.drain(at..until)),
            3 => data.truncate(at),
            4 => {
                let copy = data[at..until].to_vec();
                data.splice(at..at, copy);
            }
            5 => {
                let special = SPECIAL[random.random_range(0..SPECIAL.len())];
                data.splice(at..at, special.iter().copied());
            }
            _ => {
                let other = &inputs[random.random_range(0..inputs.len())];
                let from = random.random_range(0..=other.len());
                let piece = &other[from..other.len().min(from + 64)];
                data.splice(at..until, piece.iter().copied());
            }
        }
    }
}
