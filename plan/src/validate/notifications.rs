//! Validates the receivers of messages.

use cabloy_crds::{
    agent_config,
    enums::ReceiverType,
    resource::{Notifications, Receiver, Schedule},
};

use super::ValidationError;
use crate::error::{shortened, some_of};

pub(super) fn resolve(
    written: &Notifications,
    schedules: &[Schedule],
    refusals: &mut Vec<ValidationError>,
) -> agent_config::Notifications {
    let Notifications {
        secret_ref,
        language,
        receivers,
    } = written;
    let names: Vec<_> = schedules.iter().map(|it| it.name.as_str()).collect();
    let receivers = receivers.iter().map(|it| receiver(it, &names, refusals));
    agent_config::Notifications {
        secret: Some(secret_ref.name.clone()),
        language: language.unwrap_or_default(),
        receivers: receivers.collect(),
    }
}

fn receiver(
    written: &Receiver,
    names: &[&str],
    refusals: &mut Vec<ValidationError>,
) -> agent_config::Receiver {
    let Receiver {
        name,
        kind,
        schedules,
        details,
    } = written.clone();
    let mut refuse = |message: String| {
        let field = format!("notifications.receivers[{name}].schedules");
        refusals.push(ValidationError::invalid(field, message));
    };
    if kind == ReceiverType::Heartbeat && !schedules.is_empty() {
        refuse("a heartbeat says only that the leader lives: remove it".to_owned());
    } else if let Some(unknown) = schedules
        .iter()
        .find(|name| !names.contains(&name.as_str()) && !cabloy_crds::task_id::is_native(name))
    {
        // With a mistyped name, the receiver would silently get no messages.
        let (unknown, names) = (shortened(unknown), some_of(names));
        refuse(format!(
            "there is no schedule {unknown:?}: write one of {names}"
        ));
    }
    agent_config::Receiver {
        name,
        kind,
        schedules,
        details,
    }
}
