//! The command `cabloy-agent probe`, which tests Redis servers by hand.
//!
//! A server that answers a laptop may still refuse the app. So the command runs inside a pod, with the app's network,
//! passwords and certificates, and applies the same [`check_server`] as the test of an edit.

use std::path::Path;

use cabloy_model::{
    files::{agent_config::AgentFile, format},
    names::AGENT_FILE,
    redis_client::{Endpoint, HostPort},
};
use cabloy_redlock::ErrorKind;

use crate::config::files::{self, AppRedis, InvalidConfig};
use crate::redis::Server;
use crate::redis::server_requirements::{Requirements, check_server};
use crate::redis::tls::{Certificates, Tls};

/// Redis server, and whether this pod can use it.
#[derive(Debug)]
pub struct Probe {
    /// Role of the app that uses the server.
    pub role: Option<String>,
    /// Address and database.
    pub server: String,
    /// What the server answers, or why it cannot be used.
    pub result: Result<&'static str, String>,
}

/// Tests the servers of all roles.
///
/// # Errors
/// The configuration cannot be read.
pub async fn probe_roles(config_dir: &Path, boot_dir: &Path) -> Result<Vec<Probe>, InvalidConfig> {
    // The roles can be tested also while the agent cannot read its file.
    let text = std::fs::read_to_string(config_dir.join(AGENT_FILE)).unwrap_or_default();
    let file = format::read::<AgentFile>(&text).ok();
    let app_redis = AppRedis::read(boot_dir).unwrap_or_default();
    let mut probes = Vec::new();
    for (role, clients) in files::role_clients(config_dir)? {
        let needs = Requirements::of_role(&role, file.as_ref());
        for client in app_redis.with_own_logins(&role, clients) {
            let result = match files::read_server(&client, &role) {
                Ok(server) => check_server(&server, &needs)
                    .await
                    .map_err(|error| error.to_string()),
                Err(problem) => Err(problem.message.to_string()),
            };
            probes.push(Probe {
                role: Some(role.clone()),
                server: client.server(),
                result: result.map(|_| "ok"),
            });
        }
    }
    Ok(probes)
}

/// Tests a server that no role uses yet. It counts as usable if it only lacks a password.
pub async fn probe_server(address: HostPort, has_tls: bool) -> Probe {
    let tls = has_tls.then(|| Tls::new(&Certificates::default()));
    let result = match tls.transpose() {
        Err(invalid) => Err(invalid.to_string()),
        Ok(tls) => {
            let server = Server {
                name: address.to_string(),
                endpoint: Endpoint::Server(address.clone()),
                db: 0,
                username: None,
                password: None,
                is_password_trimmed: false,
                sentinel_password: None,
                tls,
            };
            let needs = Requirements {
                runs_scripts: true,
                ..Requirements::default()
            };
            match check_server(&server, &needs).await {
                Ok((_, info)) if info.evicting_policy().is_some() => {
                    Ok("ok for caches only, because its maxmemory-policy evicts any key")
                }
                Ok(_) => Ok("ok, without a password"),
                Err(error) if error.kind == ErrorKind::WrongPassword => Ok("ok, needs a password"),
                Err(error) => Err(error.to_string()),
            }
        }
    };
    Probe {
        role: None,
        server: address.to_string(),
        result,
    }
}
