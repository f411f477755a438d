//! Reasons why a resource is not accepted.

use cabloy_model::problem::ProblemKind;

/// Maximum number of names in a message.
const MAX_NAMES: usize = 10;

/// Maximum number of characters of a user's text in a message.
const MAX_QUOTE: usize = 130;

/// Reason why the resource is not accepted. The variant's name is the reason of the condition and of the Event.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValidationError {
    /// A field is invalid.
    #[error("{field}: {message}")]
    Invalid {
        /// Path of the field.
        field: String,
        /// Description of the problem, with the fix.
        message: String,
    },
}

impl ValidationError {
    /// Returns the kind of the problem.
    #[must_use]
    pub fn kind(&self) -> ProblemKind {
        match self {
            Self::Invalid { .. } => ProblemKind::Invalid,
        }
    }

    /// Creates an error for a field.
    pub fn invalid(field: impl Into<String>, message: impl Into<String>) -> Self {
        Self::Invalid {
            field: field.into(),
            message: message.into(),
        }
    }
}

/// Returns the start of a user's text, for a message.
pub(crate) fn shortened(text: &str) -> String {
    match text.char_indices().nth(MAX_QUOTE) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// Returns the advice for an unknown name: "did you mean …?" if a known name is similar, or else a list of them.
pub fn instead<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known: Vec<_> = known.into_iter().collect();
    let name = shortened(name).to_lowercase();
    let nearest = known
        .iter()
        .map(|candidate| {
            (
                strsim::osa_distance(&name, &candidate.to_lowercase()),
                candidate,
            )
        })
        .min()
        .filter(|(distance, candidate)| *distance <= name.len().max(candidate.len()) / 3);
    // Such as `password` for `passwordSecretRef`.
    let longer = || {
        known
            .iter()
            .find(|candidate| name.len() > 2 && candidate.to_lowercase().starts_with(&name))
    };
    match nearest.map(|(_, candidate)| candidate).or_else(longer) {
        Some(nearest) => format!("did you mean {nearest}?"),
        None => format!("write one of {}", some_of(&known)),
    }
}

/// Lists names for a message. A long list ends with "and 3 more".
pub(crate) fn some_of(names: &[&str]) -> String {
    match names.split_at_checked(MAX_NAMES) {
        Some((first, rest @ [_, ..])) => format!("{} and {} more", first.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quote_is_cut_after_130_characters() {
        let longest = "中".repeat(130);
        assert_eq!(shortened(&longest), longest);
        assert_eq!(shortened(&"中".repeat(131)), longest + "...");
    }

    #[test]
    fn a_name_is_suggested_for_a_small_mistake_or_its_first_three_letters() {
        let all = "write one of timeout, passwordSecretRef";
        for (name, advice) in [
            ("TimeOut", "did you mean timeout?"),
            ("tymeaut", "did you mean timeout?"),
            ("tymeaux", all),
            ("pas", "did you mean passwordSecretRef?"),
            ("pa", all),
        ] {
            assert_eq!(
                instead(name, ["timeout", "passwordSecretRef"]),
                advice,
                "{name}"
            );
        }
    }
}
