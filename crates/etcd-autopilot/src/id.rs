//! Member ids that show their origin.
//!
//! A silent member cannot say whether it has an autopilot, and etcd's list of members has no field for that. So the id
//! says it: 40 random bits are followed by a checksum of 24 bits. One in 16 million of etcd's own ids looks the same.

use etcd_membership::MemberId;

const CHECKSUM_BITS: u32 = 24;

/// Returns a new member id. `random` must come from a good source; its lower 40 bits are used.
pub fn draw_id(random: u64) -> MemberId {
    let high = random << CHECKSUM_BITS;
    // The constant bit makes the checksum of 0 positive: Raft reserves the id 0.
    let checksum =
        (high >> CHECKSUM_BITS | 1 << 40).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - CHECKSUM_BITS);
    MemberId::new(high | checksum)
}

/// Returns whether [`draw_id`] has made this id.
pub(crate) fn is_drawn(id: MemberId) -> bool {
    draw_id(id.get() >> CHECKSUM_BITS) == id
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drawn_ids_differ_from_derived_ones() {
        for random in [0, 1, 1 << 40, u64::MAX, 0x794a_ea3b_a77a_1d64] {
            assert!(is_drawn(draw_id(random)) && draw_id(random).get() != 0, "{random:x}");
        }
        for port in 0..1000 {
            assert!(!is_drawn(MemberId::derive(&[format!("http://10.0.1.10:{port}")], "etcd-cluster", None)));
        }
    }

    /// Stored ids must keep their meaning in later versions.
    #[test]
    fn the_checksum_never_changes() {
        assert_eq!(draw_id(0x12_3456_789a).to_string(), "123456789afe52df");
    }
}
