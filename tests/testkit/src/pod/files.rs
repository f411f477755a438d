//! The files of a projected volume.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde_json::Value;

/// Link to the folder with the present version of all files.
const DATA: &str = "..data";

/// Contents of a volume, by path.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Files(BTreeMap<PathBuf, String>);

impl Files {
    /// Returns the least that an agent needs: its `agent.json`, and the `client.json` of role `redlock`.
    pub fn new(agent: &Value, masters: &Value) -> Self {
        Self::default()
            .with("agent.json", agent.to_string())
            .with_role("redlock", masters)
    }

    /// Returns the agent's files in the `ConfigMaps` that an operator wrote, byte for byte.
    pub fn of_config_maps<'a>(config_maps: impl IntoIterator<Item = &'a Value>) -> Self {
        let mut files = Self::default();
        for config_map in config_maps {
            let name = config_map["metadata"]["name"].as_str().unwrap_or_default();
            let folder = match name.split_once("-redis-") {
                Some((_, role)) => Path::new("redis").join(role),
                None => PathBuf::new(),
            };
            for file in ["agent.json", "leader.json", "client.json"] {
                if let Some(text) = config_map["data"][file].as_str() {
                    files = files.with(folder.join(file), text.to_owned());
                }
            }
        }
        files
    }

    /// Adds a file.
    pub fn with(mut self, path: impl Into<PathBuf>, text: String) -> Self {
        self.0.insert(path.into(), text);
        self
    }

    /// Adds the `client.json` of a role.
    pub fn with_role(self, role: &str, client: &Value) -> Self {
        self.with(format!("redis/{role}/client.json"), client.to_string())
    }

    /// Changes the JSON of each file.
    ///
    /// # Errors
    /// A file is no JSON.
    pub fn edit(mut self, edit: impl Fn(&mut Value)) -> serde_json::Result<Self> {
        for text in self.0.values_mut() {
            let mut file: Value = serde_json::from_str(text)?;
            edit(&mut file);
            *text = file.to_string();
        }
        Ok(self)
    }

    /// Writes the files as kubelet does: into a new folder, which one rename activates.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn mount(&self, volume: &Path) -> io::Result<()> {
        fs::create_dir_all(volume)?;
        let version = tempfile::TempDir::with_prefix_in("..", volume)?.keep();
        for (path, text) in &self.0 {
            let file = version.join(path);
            fs::create_dir_all(file.with_file_name(""))?;
            fs::write(file, text)?;
        }
        let previous = fs::read_link(volume.join(DATA));
        let link = volume.join("..data_tmp");
        symlink(version.file_name().unwrap_or_default(), &link)?;
        fs::rename(link, volume.join(DATA))?;
        for entry in fs::read_dir(&version)? {
            let name = entry?.file_name();
            if !volume.join(&name).is_symlink() {
                symlink(Path::new(DATA).join(&name), volume.join(&name))?;
            }
        }
        if let Ok(previous) = previous {
            fs::remove_dir_all(volume.join(previous))?;
        }
        Ok(())
    }
}
