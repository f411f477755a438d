//! Groups the clients that switch together.
//!
//! A process must find its register without the operator, so `preload/switchover.cjs` repeats this rule. The
//! key lists the clients. Processes whose groups differ therefore never share a register.

use std::collections::BTreeMap;

use cabloy_model::framework_keys::client_prefix;
use cabloy_model::switchover::{ActiveServer, Location, NamedClients, Switchover};

/// Clients with the same active server and the same own server, including their logins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Register {
    /// Redis key of the register. It has the prefix of the first client, because an access control list may allow only
    /// keys with that prefix.
    pub key: String,
    pub names: Vec<String>,
    pub from: Location,
    pub to: Location,
}

impl Register {
    pub(super) fn is_of(&self, switchover: &Switchover) -> bool {
        self.key == switchover.register && self.to.server == switchover.to.server
    }
}

/// Returns the registers that a pod with these clients joins.
pub(super) fn registers(
    app: &str,
    clients: &NamedClients,
    active: &BTreeMap<String, ActiveServer>,
) -> Vec<Register> {
    let mut registers: Vec<Register> = Vec::new();
    for (name, client) in clients {
        let Some(ActiveServer {
            number, location, ..
        }) = active.get(name)
        else {
            continue;
        };
        if location.server == client.location.server {
            continue;
        }

        let is_same = |register: &&mut Register| {
            register.from.id == location.id && register.to.id == client.location.id
        };
        if let Some(register) = registers.iter_mut().find(is_same) {
            register.key = format!("{},{name}@{number}", register.key);
            register.names.push(name.clone());
        } else {
            let prefix = client
                .prefix
                .clone()
                .unwrap_or_else(|| client_prefix(app, name));
            registers.push(Register {
                key: format!("{prefix}cabloy-agent:switchover:{name}@{number}"),
                names: vec![name.clone()],
                from: location.clone(),
                to: client.location.clone(),
            });
        }
    }
    registers
}
