//! Input: records as Redis has them, each after its id and a space, with tabs between them.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use cabloy_engine::core::{Action, Config, Core, Event, StepContext};
use cabloy_engine::safeguards::Rules;
use cabloy_engine::startup::{Capabilities, RuntimeEnvironment};
use cabloy_model::files::agent_config::AgentFile;
use cabloy_redlock::Owner;
use cabloy_redlock::message::NodeMessage;
use cabloy_redlock::record::{Record, Records};

use crate::{NOW, resources};

static FILE: LazyLock<Arc<AgentFile>> = LazyLock::new(|| {
    let validated = resources::validate(&resources::sample(), &[].into()).ok();
    let file = validated.as_ref().and_then(resources::agent_file);
    Arc::new(file.unwrap_or_else(|| panic!("the sample has no agents")))
});

pub(crate) fn check(text: &str) -> bool {
    let mut records = Records::new();
    for (id, stored) in text.split('\t').filter_map(|entry| entry.split_once(' ')) {
        _ = (Owner::parse(stored), NodeMessage::parse(stored));
        if let Ok(record) = Record::decode(id, stored) {
            let again = Record::decode(id, &record.encode());
            assert_eq!(again.ok().as_ref(), Some(&record));
            records.insert(id.to_owned(), Arc::new(record));
        }
    }
    lead(&records);
    !records.is_empty()
}

/// Takes the first steps of a leader that finds these records.
fn lead(records: &Records) {
    let config = Config {
        capabilities: Capabilities::ALL,
        member: cabloy_engine::any_pod::Member::default(),
        intact_since: None,
        pod_created: jiff::Timestamp::UNIX_EPOCH,
        token: 1,
        environment: RuntimeEnvironment::Pod("hash".into()),
        nonces: "nonce".into(),
        rules: Rules::default(),
    };
    let mut context = StepContext {
        now: NOW,
        may_claim: true,
        records,
    };
    let (mut core, mut actions) = Core::start(config, Arc::clone(&FILE), BTreeSet::new(), context);
    actions.extend(core.step(context, [Event::GateOpen]));
    for _ in 0..4 {
        for action in std::mem::take(&mut actions) {
            if let Action::Put { op, puts } = action {
                let results = vec![Ok(()); puts.len()];
                actions.extend(core.step(context, [Event::Put { op, results }]));
            }
        }
        context.now = core.wake().unwrap_or(NOW).max(context.now);
        actions.extend(core.step(context, [Event::Wake]));
        assert_eq!(core.schedules().count(), FILE.schedules.len());
    }
}
