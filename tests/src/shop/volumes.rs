//! The files that kubelet would give a container. Their paths start with the container's own folder.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Result;
use cabloy_model::names::AGENT_FILE;
use cabloy_plan::items_of;
use cabloy_testkit::pod::Files;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

/// Folder of all mounts in a real container.
const ROOT: &str = "/etc/cabloy";

/// Returns a text whose paths of mounts lead into `root`.
pub(super) fn relocate(text: &str, root: &Path) -> String {
    text.replace(ROOT, &root.to_string_lossy())
}

/// What the volumes of one pod can refer to.
pub(super) struct Sources<'a> {
    pub config_maps: &'a BTreeMap<String, ConfigMap>,
    pub secrets: &'a BTreeMap<String, String>,
    /// All pods share one address, so each app has its own port.
    pub app_port: u16,
    /// Folder whose scripts replace those of the present preload.
    pub preload: Option<&'a Path>,
}

impl Sources<'_> {
    /// Returns the files of each mount of a container, by folder.
    pub(super) fn mounts(
        &self,
        container: &Value,
        volumes: &Value,
        root: &Path,
    ) -> Result<Vec<(PathBuf, Files)>> {
        let mut mounts = Vec::new();
        for mount in items_of(&container["volumeMounts"]) {
            let folder = mount["mountPath"].as_str().unwrap_or_default();
            let volume = items_of(volumes).find(|volume| volume["name"] == mount["name"]);
            let Some(volume) = volume.filter(|volume| volume["emptyDir"].is_null()) else {
                continue;
            };
            if !folder.starts_with(ROOT) {
                continue;
            }
            let mut files = Files::default();
            for (path, mut text) in self.contents(volume) {
                if path == AGENT_FILE {
                    text = self.with_own_port(&text)?;
                }
                if let Some(script) = self.preload.map(|folder| folder.join(&path))
                    && script.exists()
                {
                    text = std::fs::read_to_string(script)?;
                }
                files = files.with(path, relocate(&text, root));
            }
            mounts.push((relocate(folder, root).into(), files));
        }
        Ok(mounts)
    }

    fn with_own_port(&self, agent_file: &str) -> Result<String> {
        let mut file: Value = serde_json::from_str(agent_file)?;
        file["app"]["port"] = json!(self.app_port);
        let revisions = file.get_mut("revisions").and_then(Value::as_object_mut);
        for (_, revision) in revisions.into_iter().flatten() {
            if let Some(port) = revision.get_mut("port") {
                *port = json!(self.app_port);
            }
        }
        Ok(file.to_string())
    }

    /// Returns the files of a volume, by path.
    fn contents(&self, volume: &Value) -> BTreeMap<String, String> {
        let mut files = BTreeMap::new();
        for source in items_of(&volume["projected"]["sources"]).chain([volume]) {
            let data = self.data(source);
            let items = [&source["configMap"]["items"], &source["secret"]["items"]];
            let Some(items) = items.into_iter().find(|items| items.is_array()) else {
                files.extend(data);
                continue;
            };
            for item in items_of(items) {
                let [key, path] =
                    ["key", "path"].map(|field| item[field].as_str().unwrap_or_default());
                files.extend(data.get(key).map(|text| (path.to_owned(), text.clone())));
            }
        }
        files
    }

    /// Returns the keys of the `ConfigMap` or the Secret that a source names.
    fn data(&self, source: &Value) -> BTreeMap<String, String> {
        if let Some(name) = source["configMap"]["name"].as_str() {
            return self
                .config_maps
                .get(name)
                .and_then(|map| map.data.clone())
                .unwrap_or_default();
        }
        let secret = &source["secret"];
        let name = secret["name"].as_str().or(secret["secretName"].as_str());
        self.secrets
            .iter()
            .filter_map(|(path, text)| {
                let key = path.strip_prefix(name?)?.strip_prefix('/')?;
                Some((key.to_owned(), text.clone()))
            })
            .collect()
    }
}
