//! `cabloy-agent probe`: connects to Redis servers from inside a pod, with the app's network, passwords and certificates.

use std::path::Path;

use cabloy_crds::agent_config::{Endpoint, HostPort};
use cabloy_redlock::ErrorKind;

use crate::config::files::{self, InvalidConfig};
use crate::redis::Server;
use crate::redis::error::{NodeError, classify};
use crate::redis::role_connections::connect;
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
pub async fn probe_roles(config_dir: &Path) -> Result<Vec<Probe>, InvalidConfig> {
    let mut probes = Vec::new();
    for (role, clients) in files::role_clients(config_dir)? {
        for client in clients {
            let result = match files::read_server(&client, &role) {
                Ok(server) => test(&server).await.map_err(|error| error.to_string()),
                Err(problem) => Err(problem.message),
            };
            probes.push(Probe {
                role: Some(role.clone()),
                server: client.server(),
                result: result.map(|()| "ok"),
            });
        }
    }
    Ok(probes)
}

/// Connects to a server, and checks that it runs scripts with several keys. A Redis Cluster does not.
async fn test(server: &Server) -> Result<(), NodeError> {
    let mut connection = connect(server).await?;
    let mut several = redis::cmd("EVAL");
    several
        .arg("return 1")
        .arg(2)
        .arg(&["cabloy:1", "cabloy:2"]);
    match several.exec_async(&mut connection).await {
        Err(error) => {
            let error = classify(&error);
            // The user may lack permissions for these keys, but not for the command.
            let is_of_keys =
                error.kind == ErrorKind::NoPermission && !error.message.starts_with('+');
            if is_of_keys { Ok(()) } else { Err(error) }
        }
        Ok(()) => Ok(()),
    }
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
                sentinel_password: None,
                tls,
            };
            match test(&server).await {
                Ok(()) => Ok("ok, without a password"),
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
