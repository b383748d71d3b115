//! The files of a member are damaged while clients write, read and watch. No response may be wrong, and each case must
//! end with a healthy cluster, or with a member that names what it waits for.
//!
//! The suite has a selection of cases that covers each kind of damage. `ETCD_IT_FULL_MATRIX=1` selects all
//! combinations, and `ETCD_IT_DAMAGES=n` sets the length of the random run.

mod damage;
mod false_alarms;
pub(crate) mod files;
mod last_writes;
mod layout;
mod matrix;
mod mixed;
mod operator;
mod random;
pub(crate) mod repairs;
mod round;
mod sample;
mod single;
mod transfer;
mod trial;
mod ways_out;

const THREE: [usize; 3] = [0, 1, 2];

/// The log line of a member that has served again after a repair, or has got its new id.
pub(crate) const REPAIRED: &str = "completed the repair";

/// Returns whether all combinations are to be tested.
fn is_full_matrix() -> bool {
    std::env::var_os("ETCD_IT_FULL_MATRIX").is_some()
}
