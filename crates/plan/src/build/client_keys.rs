//! Decides which keys of a client are copied, and which caches are emptied on the new server.

use cabloy_crds::resource::redis::DataMove;
use cabloy_model::{
    enums::Framework,
    framework_keys::usual_prefix,
    names::DEFAULT_CONNECTION,
    role_contents::{SUMMER_ROLE, Transfer},
    switchover::{NamedClient, SwitchedClient},
};

use crate::validate::ValidatedCluster;

/// Returns what happens to the keys of a client.
pub(super) fn switched_client(
    validated: &ValidatedCluster,
    name: &str,
    client: &NamedClient,
) -> SwitchedClient {
    let mut switched = SwitchedClient {
        name: name.to_owned(),
        role: client.role.clone(),
        copied: None,
        emptied: None,
        copies_changes: false,
    };
    let role = validated.spec.redis.roles.get(&client.role);
    let written = role.and_then(|role| role.data_move);
    if written == Some(DataMove::None) || validated.adopted.stays(name) {
        return switched;
    }

    let app = &validated.app;
    let is_copied = match switched.contents(app.framework).transfer() {
        Transfer::Copy | Transfer::CopyInUse => true,
        Transfer::Empty => {
            switched.emptied.clone_from(&client.prefix);
            written == Some(DataMove::Copy)
        }
        Transfer::Nothing | Transfer::MoveJobs => false,
    };
    if is_copied {
        switched.copied.clone_from(&client.prefix);
        switched.copies_changes = true;
    }

    // In CabloyJS 4, `summer` is one of the clients that the resource need not list.
    let has_summer = name == DEFAULT_CONNECTION && validated.role(SUMMER_ROLE).is_none();
    if app.framework == Framework::Cabloy4 && has_summer {
        switched.emptied = usual_prefix(app.framework, &app.name, SUMMER_ROLE);
    }
    switched
}
