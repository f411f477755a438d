//! Validates the receivers of notifications.

use cabloy_crds::resource::{
    notifications::{Notifications, Receiver},
    schedule::Schedule,
};
use cabloy_model::{enums::ReceiverType, files::agent_config};

use super::ValidationError;
use crate::error::{shortened, some_of};

pub(super) fn resolve(
    written: &Notifications,
    schedules: &[Schedule],
    errors: &mut Vec<ValidationError>,
) -> agent_config::notifications::Notifications {
    let Notifications {
        secret_ref,
        language,
        environment,
        receivers,
    } = written;
    let names: Vec<_> = schedules
        .iter()
        .map(|schedule| schedule.name.as_str())
        .collect();
    let receivers = receivers
        .iter()
        .map(|written| receiver(written, &names, errors));
    agent_config::notifications::Notifications {
        secret: Some(secret_ref.name.clone()),
        language: language.unwrap_or_default(),
        environment: environment
            .as_deref()
            .map(cabloy_model::syntax::one_line::one_line),
        dashboard: None,
        test: None,
        receivers: receivers.collect(),
    }
}

fn receiver(
    written: &Receiver,
    names: &[&str],
    errors: &mut Vec<ValidationError>,
) -> agent_config::notifications::Receiver {
    let Receiver {
        name,
        kind,
        schedules,
        details,
        mentions,
    } = written.clone();
    if let Some(message) = mentions
        .iter()
        .find_map(|person| mention_mistake(kind, person))
    {
        errors.push(ValidationError::invalid(
            format!("notifications.receivers[{name}].mentions"),
            message,
        ));
    }
    let mut refuse = |message: String| {
        let field = format!("notifications.receivers[{name}].schedules");
        errors.push(ValidationError::invalid(field, message));
    };
    if kind == ReceiverType::Heartbeat && !schedules.is_empty() {
        refuse("a heartbeat says only that the leader lives: remove it".to_owned());
    } else if let Some(unknown) = schedules
        .iter()
        .find(|name| !names.contains(&name.as_str()) && !cabloy_model::task_id::is_native(name))
    {
        // With a mistyped name, the receiver would silently get no messages.
        let unknown = shortened(unknown);
        let names = some_of(names);
        refuse(format!(
            "there is no schedule {unknown:?}: write one of {names}"
        ));
    }
    agent_config::notifications::Receiver {
        name,
        kind,
        schedules,
        details: details.unwrap_or_default(),
        mentions,
    }
}

/// Explains a mention of the wrong form. A chat service would ignore it, and notify nobody.
fn mention_mistake(kind: ReceiverType, person: &str) -> Option<String> {
    let is_id = !person.starts_with('@')
        && person
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || "-_.@+".contains(char));
    let (fits, form) = match kind {
        ReceiverType::Heartbeat => return Some("a heartbeat has no text: remove it".to_owned()),
        ReceiverType::Webhook => return None,
        ReceiverType::Slack => (
            person.starts_with(['U', 'W', 'S']) && person == person.to_uppercase(),
            "the id of a member or group, such as U024BE7LH",
        ),
        ReceiverType::Feishu => (!person.contains('@'), "an open id, such as ou_7d8a6e6d"),
        ReceiverType::DingTalk | ReceiverType::WeCom => (true, "a user id or a mobile number"),
    };
    if person == "all" || (is_id && fits) {
        return None;
    }
    Some(format!(
        "{kind:?} cannot mention {:?}: write {form}, or all",
        shortened(person)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mention_must_have_the_form_of_its_service() {
        use ReceiverType::{DingTalk, Feishu, Heartbeat, Slack};
        for (kind, person, is_valid) in [
            (Slack, "U024BE7LH", true),
            (Slack, "Ursula", false),
            (Slack, "all", true),
            (DingTalk, "@mei", false),
            (DingTalk, "+86-13800138000", true),
            (Feishu, "ou_1\">", false),
            (Heartbeat, "all", false),
        ] {
            assert_eq!(
                mention_mistake(kind, person).is_none(),
                is_valid,
                "{kind:?} {person}"
            );
        }
    }
}
