//! Input: a duration.

use cabloy_model::syntax::duration::Duration;

pub(crate) fn check(text: &str) -> bool {
    let Ok(duration) = text.parse::<Duration>() else {
        return false;
    };
    let written = duration.to_string();
    assert!(
        !written.contains('d'),
        "stored hashes cover texts without days"
    );
    assert_eq!(written.parse(), Ok(duration));
    true
}
