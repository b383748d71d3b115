//! The checksums of rows: CRC-32C, because etcd's hashes use it, too.

/// The polynomial of CRC-32C. The highest bit is the coefficient of x⁰.
const POLYNOMIAL: u32 = 0x82f6_3b78;

/// The polynomials 1 and x⁸.
const ONE: u32 = 1 << 31;
const ONE_BYTE: u32 = ONE >> 8;

/// `SHIFTS[place][digit]` moves a checksum past `digit * 256^place` bytes.
static SHIFTS: [[u32; 256]; 4] = {
    let mut shifts = [[ONE; 256]; 4];
    let (mut place, mut unit) = (0, ONE_BYTE);
    while place < shifts.len() {
        let mut digit = 1;
        while digit < 256 {
            shifts[place][digit] = multiply(shifts[place][digit - 1], unit);
            digit += 1;
        }
        unit = multiply(shifts[place][255], unit);
        place += 1;
    }
    shifts
};

/// Continues `checksum` with a key and its value. A new checksum begins with 0.
pub(crate) fn extend(checksum: u32, key: &[u8], value: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c_append(checksum, key), value)
}

/// Returns the checksum of two joined parts from their own checksums, and the length of the second one in bytes.
///
/// `crc32c::crc32c_combine` has the same result, but squares matrices in each call, which is slower than reading
/// a value of 10 KB.
pub(crate) fn combine(first: u32, second: u32, second_len: u32) -> u32 {
    let digits = second_len.to_le_bytes().into_iter().zip(&SHIFTS).filter(|(digit, _)| *digit != 0);
    digits.fold(first, |shifted, (digit, shifts)| multiply(shifted, shifts[usize::from(digit)])) ^ second
}

/// Multiplies two polynomials modulo [`POLYNOMIAL`].
const fn multiply(mut left: u32, mut right: u32) -> u32 {
    let mut product = 0;
    while left != 0 {
        product ^= right * (left >> 31);
        left <<= 1;
        right = (right >> 1) ^ (POLYNOMIAL * (right & 1));
    }
    product
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn combined_checksums_are_that_of_the_joined_parts(first: Vec<u8>, second: Vec<u8>) {
            let [a, b] = [&first, &second].map(|part| crc32c::crc32c(part));
            prop_assert_eq!(combine(a, b, second.len() as u32), extend(0, &first, &second));
        }

        #[test]
        fn all_lengths_are_combined_as_by_the_library(first: u32, second: u32, len in 1..=u32::MAX, shift in 0..32_u32) {
            let len = (len >> shift).max(1);
            prop_assert_eq!(combine(first, second, len), crc32c::crc32c_combine(first, second, len as usize));
        }
    }
}
