//! Values of headers on a laptop, which has no Secrets. They come from a folder or from the environment.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::files::agent_config::target::Target;
use cabloy_model::names::HEADER_SECRETS_DIR;
use cabloy_model::redis_client::OrFile;

/// Points the headers in `file` to `<dir>/<secret>/<key>`, or to a copy of their variable in `session_dir`. A
/// variable wins. Returns a hint for each value that has no source.
///
/// # Errors
/// A copy cannot be written.
pub fn resolve(
    file: &mut AgentFile,
    dir: Option<&Path>,
    session_dir: &Path,
) -> io::Result<Vec<String>> {
    let target_headers = file
        .schedules
        .iter_mut()
        .map(|schedule| &mut schedule.target)
        .chain(file.startups.iter_mut().map(|task| &mut task.target))
        .filter_map(|target| match target {
            Target::Http(http) => Some(&mut http.headers),
            Target::Bean(_)
            | Target::Queue(_)
            | Target::Broadcast(_)
            | Target::WarmUp(_)
            | Target::Command(_) => None,
        });
    let mut hints = Vec::new();
    for header in target_headers.flatten().chain(&mut file.app.headers) {
        let OrFile::File(secret) = &mut header.value else {
            continue;
        };
        let name = secret
            .file
            .trim_start_matches(HEADER_SECRETS_DIR)
            .trim_start_matches('/')
            .to_owned();
        let variable = format!(
            "CABLOY_SECRET_{}",
            name.replace(['/', '.', '-'], "_").to_uppercase()
        );
        let mut path = session_dir.join(&variable);
        match (std::env::var_os(&variable), dir) {
            (Some(_), _) if path.exists() => {}
            (Some(value), _) => {
                let mut copy = File::options()
                    .write(true)
                    .create_new(true)
                    .mode(0o600)
                    .open(&path)?;
                copy.write_all(value.as_encoded_bytes())?;
            }
            (None, Some(dir)) => path = std::path::absolute(dir.join(&name))?,
            (None, None) => hints.push(format!(
                "header {} has no value: set {variable}, or write --secrets-dir with a folder \
                 that has the file {name}",
                header.name
            )),
        }
        secret.file = path.to_string_lossy().into_owned();
    }
    hints.sort();
    hints.dedup();
    Ok(hints)
}
