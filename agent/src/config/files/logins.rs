//! Keeps the password that works until the new one in its Secret has passed a test.
//!
//! Anybody can change a Secret, and a chart may write a random password at each upgrade. An agent that dropped its
//! login at once would lose the election, and nobody could report the cause. So the agent reads the Secrets of a client
//! once, and keeps the result until `reload::secret_changes` accepts another one.

use cabloy_model::redis_client::RedisClient;
use cabloy_model::reports::agent_problem::Problem;
use parking_lot::Mutex;

use super::redis_server::read_server;
use crate::redis::Server;

/// Client with the contents of its Secrets.
#[derive(Clone, Debug)]
pub(crate) struct Login {
    /// First role that has the client.
    pub role: String,
    /// The client, with the paths of this pod.
    pub client: RedisClient,
    pub server: Server,
}

/// Logins of all clients of the configuration that have a Secret.
#[derive(Debug, Default)]
pub(crate) struct Logins(Mutex<Vec<Login>>);

impl Logins {
    /// Reads the logins that are new among these clients of roles, and forgets those of all other clients.
    pub(super) fn keep(&self, clients: &[(&str, &RedisClient)]) {
        let mut logins = self.0.lock();
        logins.retain(|login| clients.iter().any(|(_, client)| login.is_of(client)));
        for &(role, client) in clients {
            if client.files().is_empty() || logins.iter().any(|login| login.is_of(client)) {
                continue;
            }
            // Whatever needs the client reports a Secret that cannot be read.
            if let Ok(server) = read_server(client, role) {
                logins.push(Login {
                    role: role.to_owned(),
                    client: client.clone(),
                    server,
                });
            }
        }
    }

    /// Returns the server of a client with its kept login, or else with the present contents of its Secrets.
    pub(super) fn server(&self, client: &RedisClient, field: &str) -> Result<Server, Problem> {
        match self.all().into_iter().find(|login| login.is_of(client)) {
            Some(login) => Ok(login.server),
            None => read_server(client, field),
        }
    }

    pub(crate) fn all(&self) -> Vec<Login> {
        self.0.lock().clone()
    }

    pub(crate) fn replace(&self, client: &RedisClient, server: Server) {
        let mut logins = self.0.lock();
        if let Some(login) = logins.iter_mut().find(|login| login.is_of(client)) {
            login.server = server;
        }
    }
}

impl Login {
    fn is_of(&self, client: &RedisClient) -> bool {
        let with_own_prefix = RedisClient {
            key_prefix: self.client.key_prefix.clone(),
            ..client.clone()
        };
        self.client == with_own_prefix
    }
}
