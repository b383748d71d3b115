//! Fuzz targets for all decoders that read bytes from outside.
//!
//! A [`Target`] accepts any bytes. It panics if the decoder panics or contradicts itself. An error of the
//! decoder is a correct result. `cargo test -p etcd-fuzz` runs all targets with their seeds and with
//! mutations, which are the same in each run. `tests/fuzz/run` searches for longer, guided by coverage.
//!
//! ```
//! etcd_fuzz::target("urls")(b"a=http://127.0.0.1:2380,b=http://[::1]:1");
//! ```

mod bolt;
mod members;
#[cfg(test)]
mod mutate;
mod pem;
mod rows;
mod seeds;
mod targets;
#[cfg(test)]
mod tests;

pub use targets::TARGETS;

/// A decoder, and example inputs for it.
#[derive(Debug)]
pub struct Target {
    /// Also the name of its directory in `corpus/`.
    pub name: &'static str,
    /// Decodes any bytes.
    pub run: fn(&[u8]),
    /// Valid inputs to start with, created by the encoders of this workspace. Empty if `corpus/` has files
    /// instead.
    pub seeds: fn() -> Vec<Vec<u8>>,
}

/// Returns the target with this name.
///
/// # Panics
/// If there is none.
#[must_use]
pub fn target(name: &str) -> fn(&[u8]) {
    TARGETS
        .iter()
        .find(|target| target.name == name)
        .unwrap_or_else(|| panic!("there is no target {name}"))
        .run
}
