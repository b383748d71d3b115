//! The threads that serve connections, and the scheduling of their work.

pub(crate) mod cpu_bound;
pub(crate) mod priority;
pub(crate) mod wake_ups;
pub(crate) mod workers;
