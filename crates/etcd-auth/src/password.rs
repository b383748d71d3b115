//! Passwords: hashed and compared with bcrypt, as in Go etcd. Both take tens of milliseconds by design, so
//! never call these functions on a connection's thread or while entries are applied.

use bcrypt::Version;

/// Minimum cost.
pub const MIN_COST: u32 = 4;
/// Maximum cost.
pub const MAX_COST: u32 = 31;
/// Default cost.
pub const DEFAULT_COST: u32 = 10;

/// Maximum length of a password in bytes, because bcrypt ignores the rest.
pub const MAX_BYTES: usize = 72;

/// The error of hashing a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum HashError {
    /// The password is longer than [`MAX_BYTES`]. The text is Go's.
    #[error("bcrypt: password length exceeds 72 bytes")]
    TooLong,
    /// The cost is not between [`MIN_COST`] and [`MAX_COST`].
    #[error("bcrypt: cost {0} is outside allowed inclusive range 4..31")]
    Cost(u32),
}

/// Hashes a password. `salt` must be random, and different each time.
///
/// # Errors
/// [`HashError`].
pub fn hash(password: &str, cost: u32, salt: [u8; 16]) -> Result<String, HashError> {
    if password.len() > MAX_BYTES {
        return Err(HashError::TooLong);
    }
    if !(MIN_COST..=MAX_COST).contains(&cost) {
        return Err(HashError::Cost(cost));
    }
    let parts = bcrypt::hash_with_salt(password, cost, salt).map_err(|_| HashError::Cost(cost))?;
    Ok(parts.format_for_version(Version::TwoA))
}

/// Derives a salt from a user name and the index of a log entry. It is used for entries with a plain
/// password, because all members must compute the same hash. A salt does not have to be secret, only
/// different each time.
pub fn salt_of(name: &str, index: u64) -> [u8; 16] {
    let mut context = aws_lc_rs::digest::Context::new(&aws_lc_rs::digest::SHA256);
    context.update(b"etcd-auth salt");
    context.update(&index.to_be_bytes());
    context.update(name.as_bytes());
    let mut salt = [0; 16];
    salt.copy_from_slice(&context.finish().as_ref()[..16]);
    salt
}

/// Returns whether `password` belongs to `hash`. Compares in constant time. An invalid hash matches no
/// password.
pub fn matches(password: &str, hash: &[u8]) -> bool {
    std::str::from_utf8(hash).is_ok_and(|hash| bcrypt::verify(password, hash).unwrap_or(false))
}

/// Returns a fake hash with this cost. Comparing a password with it takes as long as with a real hash, so the
/// response time does not show which users exist. Ignore the result of the comparison.
pub fn decoy(cost: u32) -> String {
    let cost = cost.clamp(MIN_COST, MAX_COST);
    format!("$2a${cost:02}$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW")
}

/// Returns the cost of a hash; `None` if it is not one.
pub(crate) fn cost_of(hash: &[u8]) -> Option<u32> {
    let cost = std::str::from_utf8(hash).ok()?.split('$').nth(2)?.parse().ok()?;
    (MIN_COST..=MAX_COST).contains(&cost).then_some(cost)
}

#[cfg(test)]
mod tests;
