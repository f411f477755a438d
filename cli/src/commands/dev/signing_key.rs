//! A laptop has no Secret with the key that signs calls to the app. So the agents and the app share a file, by default
//! `~/.config/cabloy/dev-key`.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use base64::prelude::{BASE64_STANDARD, Engine as _};

/// Length of a signing key in bytes.
const KEY_BYTES: usize = 32;

/// Returns the file with the key that signs calls to the app. The first call creates it.
///
/// The app reads the path from the same variable.
pub fn signing_key() -> anyhow::Result<PathBuf> {
    let set = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
    if let Some(file) = set("CABLOY_SIGNING_KEY_FILE") {
        return Ok(std::path::absolute(file)?);
    }
    let config = set("XDG_CONFIG_HOME")
        .map(PathBuf::from)
        .or_else(|| Some(Path::new(&set("HOME")?).join(".config")));
    let folder = config.context("HOME is not set")?.join("cabloy");
    let path = folder.join("dev-key");
    if path.exists() {
        return Ok(path);
    }
    let key: [u8; KEY_BYTES] = rand::random();
    std::fs::create_dir_all(&folder)
        .and_then(|()| {
            use std::os::unix::fs::OpenOptionsExt as _;
            let mut file = std::fs::File::options()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(&path)?;
            io::Write::write_all(
                &mut file,
                format!("whsec_{}\n", BASE64_STANDARD.encode(key)).as_bytes(),
            )
        })
        .with_context(|| format!("{} cannot be created", path.display()))?;
    Ok(path)
}
