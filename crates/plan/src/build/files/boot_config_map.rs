//! Builds the boot `ConfigMap`, which gives the app its Redis configuration.
//!
//! The app's processes read it at startup. It has the connection of each role, and for `CabloyJS` the preload script
//! that applies them. It is immutable, and its name contains a hash of its contents, so each revision keeps its own.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::{
    files::agent_config::{commands::CommandsFile, to_text},
    names::{BOOT_FILE, COMMANDS_FILE, CONFIG_DIR, LEADER_FILE},
    object_names::{INJECTED_FIELDS, boot_prefix},
    switchover::Borrowing,
    syntax::digest::hex,
};
use k8s_openapi::api::core::v1::ConfigMap;

use super::fixed_prefixes::FixedPrefixes;
use crate::{
    boot::{Boot, has_preload},
    build::config_map,
    redis_edit::AdoptedClients,
    scripts::{PRELOAD, RUNNER},
    validate::{ClusterRef, ResolvedRole, ValidatedCluster},
};

/// Files that the app's processes read at startup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BootConfig {
    files: BTreeMap<String, String>,
    /// Hash of the files.
    hash: String,
    takes_over: BTreeSet<String>,
}

impl BootConfig {
    /// Returns the same files with the runner, and the commands of one workload.
    pub(crate) fn with_commands(&self, commands: &CommandsFile) -> Self {
        let mut files = self.files.clone();
        files.insert(
            COMMANDS_FILE.to_owned(),
            format!("{:#}\n", serde_json::json!(commands)),
        );
        files.extend(RUNNER.map(|(name, script)| (name.to_owned(), script.to_owned())));
        Self {
            hash: hash_of(&files),
            files,
            ..self.clone()
        }
    }

    /// Returns the name of the `ConfigMap` that contains the files and `contents`.
    pub(crate) fn name(&self, cluster: &ClusterRef, contents: &[&str]) -> String {
        let parts = [self.hash.as_str()]
            .into_iter()
            .chain(contents.iter().copied());
        let hash = hex(&parts.map(str::as_bytes).collect::<Vec<_>>(), 10);
        format!("{}{hash}", boot_prefix(&cluster.name))
    }

    pub(crate) fn config_map(
        &self,
        cluster: &ClusterRef,
        name: String,
        injected_fields: String,
        annotations: impl IntoIterator<Item = (String, String)>,
    ) -> ConfigMap {
        let mut data = self.files.clone();
        data.insert(INJECTED_FIELDS.to_owned(), injected_fields);
        let mut map = config_map(cluster, name, data);
        map.metadata.annotations = Some(annotations.into_iter().collect());
        map.immutable = Some(true);
        map
    }
}

/// Renders the files that the app's processes read.
pub(crate) fn boot(
    validated: &ValidatedCluster,
    adopted: &AdoptedClients,
    fixed: Option<&FixedPrefixes>,
) -> serde_json::Result<BootConfig> {
    let Boot {
        mut file, clients, ..
    } = Boot::wanted(validated);
    file.fixed_prefixes = fixed.map(|fixed| fixed.roles.clone());
    if has_preload(validated.app.framework) {
        file.adoption = Some(adopted.for_boot());
    }
    if can_borrow(validated) {
        let paths = validated.roles.iter().flat_map(ResolvedRole::named_paths);
        file.borrowing = Some(Borrowing {
            leader_file: format!("{CONFIG_DIR}/{LEADER_FILE}"),
            secrets: paths.map(|(mounted, named)| (named, mounted)).collect(),
            clients,
        });
    }

    let mut files = BTreeMap::from([(BOOT_FILE.to_owned(), to_text(&file)?)]);
    for role in &validated.roles {
        files.insert(format!("{}.json", role.name), to_text(&role.file)?);
    }
    if has_preload(validated.app.framework) {
        files.extend(PRELOAD.map(|(name, script)| (name.to_owned(), script.to_owned())));
    }
    Ok(BootConfig {
        hash: hash_of(&files),
        takes_over: file.takes_over,
        files,
    })
}

fn hash_of(files: &BTreeMap<String, String>) -> String {
    let parts = files
        .iter()
        .flat_map(|(name, text)| [name.as_bytes(), text.as_bytes()]);
    hex(&parts.collect::<Vec<_>>(), 64)
}

/// Returns whether the app's processes can use another server than their own: that takes the preload and the agents.
pub(crate) fn can_borrow(validated: &ValidatedCluster) -> bool {
    has_preload(validated.app.framework) && validated.agent.is_some()
}
