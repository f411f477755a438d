//! Resolves headers. A value from a Secret becomes the path of its file in the agent's container.

use std::collections::BTreeSet;

use cabloy_crds::resource::{SecretKeyRef, target::Header};
use cabloy_model::{
    files::agent_config,
    names::HEADER_SECRETS_DIR,
    redis_client::{OrFile, SecretFile},
};

use super::{ValidatedCluster, ValidationError};

/// Maximum number of Secrets that headers name. Each is a volume of each pod.
const MAX_SECRETS: usize = 16;

/// Resolves a list of headers. `field` is its path.
pub(super) fn resolve(
    written: &[Header],
    field: &str,
    errors: &mut Vec<ValidationError>,
) -> Vec<agent_config::target::Header> {
    let headers: Vec<_> = written.iter().map(header).collect();
    let invalid = agent_config::target::Header::invalid(&headers);
    errors.extend(
        invalid.map(|(index, fix)| ValidationError::invalid(format!("{field}[{index}]"), fix)),
    );
    headers
}

fn header(written: &Header) -> agent_config::target::Header {
    let Header {
        name,
        value,
        value_from,
    } = written;
    let value = match value_from.as_ref().map(|source| &source.secret_key_ref) {
        Some(SecretKeyRef { name, key }) => OrFile::File(SecretFile {
            file: format!("{HEADER_SECRETS_DIR}/{name}/{key}"),
        }),
        None => OrFile::Value(value.clone().unwrap_or_default()),
    };
    agent_config::target::Header {
        name: name.clone(),
        value,
    }
}

/// Checks the number of Secrets.
pub(super) fn check_secrets(validated: &ValidatedCluster) -> Result<(), ValidationError> {
    match validated.header_secrets().len() {
        ..=MAX_SECRETS => Ok(()),
        count => Err(ValidationError::invalid(
            "schedules",
            format!(
                "headers name {count} Secrets, and the limit is {MAX_SECRETS}: put several \
                 values into one Secret"
            ),
        )),
    }
}

impl ValidatedCluster {
    /// Returns the headers of the app and of all targets.
    pub fn headers(&self) -> impl Iterator<Item = &agent_config::target::Header> {
        agent_config::headers(&self.app, &self.schedules, &self.startups)
    }

    /// Returns the names of the Secrets that headers name.
    #[must_use]
    pub fn header_secrets(&self) -> BTreeSet<&str> {
        self.header_keys().map(|(name, _)| name).collect()
    }

    /// Returns name and key of the Secret of each header that has one.
    pub(super) fn header_keys(&self) -> impl Iterator<Item = (&str, &str)> {
        self.headers()
            .filter_map(agent_config::target::Header::file)
            .filter_map(|path| {
                let (folder, key) = path.rsplit_once('/')?;
                let (_, name) = folder.rsplit_once('/')?;
                Some((name, key))
            })
    }
}
