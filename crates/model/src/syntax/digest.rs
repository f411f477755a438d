//! Hashes of texts. The operator and the agents compute the same hash for the same files.

use std::fmt::Write as _;

use sha2::{Digest, Sha256};

fn sha256(parts: &[&[u8]]) -> [u8; 32] {
    let mut hash = Sha256::new();
    for (index, part) in parts.iter().enumerate() {
        if index > 0 {
            hash.update([0]);
        }
        hash.update(part);
    }
    hash.finalize().into()
}

/// Returns the first 16 bytes of the SHA-256 hash of `parts`, which are joined with zero bytes.
#[must_use]
pub fn number(parts: &[&[u8]]) -> u128 {
    sha256(parts)
        .iter()
        .take(16)
        .fold(0, |number, byte| number << 8 | u128::from(*byte))
}

/// Returns the first hexadecimal digits of the same hash. There are 64.
#[must_use]
pub fn hex(parts: &[&[u8]], digits: usize) -> String {
    let mut text = String::new();
    for byte in sha256(parts) {
        // Writing to a string cannot fail.
        _ = write!(text, "{byte:02x}");
    }
    text.truncate(digits);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_the_beginning_of_sha_256() {
        assert_eq!(hex(&[b"abc"], 16), "ba7816bf8f01cfea");
        assert_eq!(number(&[b"abc"]), 0xba78_16bf_8f01_cfea_4141_40de_5dae_2223);
        assert_eq!(hex(&[b"abc"], 64).len(), 64);
    }

    #[test]
    fn parts_are_separated() {
        assert_eq!(hex(&[b"a", b"b"], 64), hex(&[b"a\0b"], 64));
        assert_ne!(hex(&[b"ab", b"c"], 64), hex(&[b"a", b"bc"], 64));
    }
}
