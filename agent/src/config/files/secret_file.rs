//! Reads a Redis password, address or certificate that kubelet has mounted from a Secret.
//!
//! If the file is missing or empty, the problem names the field that needs it. It never quotes the content.

use super::problem;
use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::SecretFile;
use cabloy_model::reports::agent_problem::Problem;
use secrecy::SecretString;

/// Returns whether [`read_secret`] removes white space from the file.
pub(super) fn is_padded(SecretFile { file }: &SecretFile) -> bool {
    std::fs::read_to_string(file).is_ok_and(|text| trimmed(&text) != text)
}

fn trimmed(text: &str) -> &str {
    // Editors on Windows start a file with a byte order mark.
    text.trim_start_matches('\u{feff}').trim()
}

pub(super) fn read_secret(
    secret: Option<&SecretFile>,
    field: &str,
    part: &str,
) -> Result<Option<SecretString>, Problem> {
    let Some(SecretFile { file }) = secret else {
        return Ok(None);
    };
    let missing = |message: String| {
        problem(
            ProblemKind::MissingSecret,
            format!("{field}.{part}: {message}"),
            file,
        )
    };
    let text = std::fs::read_to_string(file).map_err(|error| missing(error.kind().to_string()))?;
    let text = trimmed(&text);
    if text.is_empty() {
        Err(missing("the file is empty".to_owned()))
    } else {
        Ok(Some(SecretString::from(text)))
    }
}
