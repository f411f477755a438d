//! Reads a file that kubelet has mounted from a Secret.

use super::problem;
use crate::masters::MasterSets;
use crate::redis::tls::{Certificates, Tls};
use crate::{masters::Masters, redis::Server};
use cabloy_crds::agent_config::{
    AgentFile, ClientEndpoint, Endpoint, HostPort, RedisClient, RoleFile, SecretFile, TlsFiles,
};
use cabloy_crds::agent_status::Problem;
use cabloy_crds::digest;
use cabloy_crds::enums::StartupRun;
use cabloy_crds::names::{AGENT_FILE, LEADER_FILE, REDLOCK_ROLE, role_file};
use cabloy_crds::problem::ProblemKind;
use cabloy_redlock::node_sets::Epoch;
use secrecy::SecretString;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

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
    let text = text.trim();
    if text.is_empty() {
        Err(missing("the file is empty".to_owned()))
    } else {
        Ok(Some(SecretString::from(text)))
    }
}
