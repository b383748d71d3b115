//! Compresses each value on its own, with a dictionary of earlier values.
//!
//! The dictionary is a plain sample. On the history of a Kubernetes cluster, zstd's trainer needed as much CPU time as
//! all compression, and its dictionaries were no better.

use std::io;

/// The level of zstd. Higher ones build a Huffman table for each value. With level 1, the objects of Kubernetes are 12 %
/// smaller, but that table takes a third of the time of a read.
const LEVEL: i32 = -1;

/// The maximum size of a dictionary, in bytes.
pub(super) const MAX_DICTIONARY: usize = 128 << 10;

/// The maximum size of one value in the dictionary, in bytes.
const MAX_EXCERPT: usize = 8 << 10;

/// The size of the values that a dictionary is sampled from, at least, in bytes.
const MIN_SAMPLED: usize = 1 << 20;

/// After this number of values in a row that do not shrink, only every such number is tried.
const MAX_FAILURES: u64 = 16;

/// Whether large values are compressed on the disk.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Compression {
    /// With zstd, if they shrink.
    #[default]
    Zstd,
    /// Never. So the size of a file says nothing about the content of values.
    None,
}

/// Compresses the values of one segment after the other.
pub(super) struct Compressor {
    context: zstd::bulk::Compressor<'static>,
    dictionary: Vec<u8>,
    sample: Sample,
    /// The number of values since the last one that has shrunk.
    failures: u64,
    output: Vec<u8>,
}

impl Compressor {
    pub(super) fn new() -> io::Result<Self> {
        let context = zstd::bulk::Compressor::new(LEVEL)?;
        Ok(Self {
            context,
            dictionary: Vec::new(),
            sample: Sample::default(),
            failures: 0,
            output: Vec::new(),
        })
    }

    /// Returns whether there is no dictionary yet, but enough values for one.
    pub(super) fn has_first_dictionary(&self) -> bool {
        self.dictionary.is_empty() && self.sample.is_sufficient()
    }

    /// Begins a segment, and returns its dictionary. It is the previous one if there were few values since.
    pub(super) fn begin_segment(&mut self) -> io::Result<&[u8]> {
        if self.sample.is_sufficient() {
            self.dictionary = std::mem::take(&mut self.sample).excerpts.concat();
            self.context.set_dictionary(LEVEL, &self.dictionary)?;
        }
        Ok(&self.dictionary)
    }

    /// Returns the bytes to store: a shorter frame, or the value itself.
    pub(super) fn compress<'a>(&'a mut self, value: &'a [u8]) -> io::Result<&'a [u8]> {
        self.failures += 1;
        if self.failures > MAX_FAILURES && !self.failures.is_multiple_of(MAX_FAILURES) {
            return Ok(value);
        }
        self.output.clear();
        self.output.reserve(zstd::zstd_safe::compress_bound(value.len()));
        // A small gain is not worth a decompression at each read.
        if self.context.compress_to_buffer(value, &mut self.output)? >= value.len() - value.len() / 16 {
            return Ok(value);
        }
        self.failures = 0;
        self.sample.offer(value);
        Ok(&self.output)
    }
}

/// A systematic sample of limited size: whenever it is full, every other excerpt is dropped, and the distance between
/// sampled values doubles.
#[derive(Default)]
struct Sample {
    excerpts: Vec<Vec<u8>>,
    halvings: u32,
    offered: u64,
    offered_bytes: usize,
}

impl Sample {
    fn offer(&mut self, value: &[u8]) {
        if self.offered.trailing_zeros() >= self.halvings {
            self.excerpts.push(value[..value.len().min(MAX_EXCERPT)].to_vec());
            while self.excerpts.iter().map(Vec::len).sum::<usize>() > MAX_DICTIONARY {
                self.excerpts = std::mem::take(&mut self.excerpts).into_iter().step_by(2).collect();
                self.halvings += 1;
            }
        }
        self.offered += 1;
        self.offered_bytes += value.len();
    }

    fn is_sufficient(&self) -> bool {
        self.offered_bytes >= MIN_SAMPLED
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_is_limited_and_covers_all_values() {
        let mut sample = Sample::default();
        for number in 0..=255 {
            (0..40).for_each(|_| sample.offer(&[number; 1000]));
        }
        let dictionary = sample.excerpts.concat();
        assert!((MAX_DICTIONARY / 2..=MAX_DICTIONARY).contains(&dictionary.len()));
        assert!(dictionary[0] == 0 && dictionary[dictionary.len() - 1] > 250);
    }
}
