//! Lists in Redis which native schedules the pods of each release declare.
//!
//! Web, worker and canary share their queues, but may differ in their code. So the heartbeat of each pod lists its
//! release, and `preload/schedule-rules.cjs` decides from that list whose timetable applies. The list lies beside the
//! queues, so it names only pods that take their ticks from the same server.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::files::agent_config::{AgentFile, FirstSeen};
use redis::{AsyncCommands as _, RedisResult};
use serde::{Deserialize, Serialize};

use super::schedules::store::Keys;
use crate::log::OrLog as _;
use crate::pod::Identity;
use crate::redis::dial::Connection;

/// Pods of one revision that declare the same schedules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Release {
    revision: String,
    workload: String,
    outdated: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<FirstSeen>,
    /// Digest of the options of each schedule, by `<module>.<name>`. `None` if the pods are not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    schedules: Option<BTreeMap<String, String>>,
}

impl Release {
    pub(crate) fn new(
        identity: &Identity,
        file: &AgentFile,
        schedules: Option<BTreeMap<String, String>>,
    ) -> Self {
        let hash = identity.environment.hash();
        let described = file.revisions.get(hash);
        Self {
            revision: hash.to_owned(),
            workload: identity.workload.clone(),
            outdated: described.is_some_and(|revision| revision.outdated),
            since: described.and_then(|revision| revision.first_seen),
            schedules,
        }
    }
}

/// The releases that have ready pods.
#[derive(Debug, Default)]
pub(crate) struct Releases(Vec<Release>);

impl Releases {
    pub(crate) fn parse(members: &[String]) -> Self {
        let releases = members.iter().filter_map(|member| {
            serde_json::from_str::<Release>(member).or_log("read a listed release")
        });
        let ready = releases.filter(|release| release.schedules.is_some());
        Self(ready.collect())
    }

    pub(super) async fn read(connection: &mut Connection, keys: &Keys) -> RedisResult<Self> {
        let members: Vec<String> = connection.zrange(keys.agent_key("releases"), 0, -1).await?;
        Ok(Self::parse(&members))
    }

    fn schedules(&self) -> impl Iterator<Item = (&String, &String)> {
        let declared = self.0.iter().map(|release| &release.schedules);
        declared.flatten().flatten()
    }

    /// Returns whether two releases declare one schedule with different options.
    pub(crate) fn conflict(&self) -> bool {
        self.schedules().collect::<BTreeSet<_>>().len() > self.names().len()
    }

    /// Returns the schedules that any release declares.
    pub(super) fn names(&self) -> BTreeSet<&String> {
        self.schedules().map(|(name, _)| name).collect()
    }

    pub(super) fn has_revision(&self, hash: &str) -> bool {
        self.0.iter().any(|release| release.revision == hash)
    }

    /// Returns whether all pods of these revisions are known to have the same schedules.
    pub(super) fn agree(&self, hashes: &[&String]) -> bool {
        let declarations: BTreeSet<_> = self.0.iter().map(|release| &release.schedules).collect();
        let are_listed = hashes.iter().all(|hash| self.has_revision(hash));
        hashes.len() <= 1 || (are_listed && declarations.len() == 1)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn beside_web(schedules: &Value) -> Releases {
        let web = json!({"revision": "web", "schedules": {"shop.bill": "a"}});
        let worker = json!({"revision": "worker", "schedules": schedules});
        Releases::parse(&[web.to_string(), "damaged".to_owned(), worker.to_string()])
    }

    #[test]
    fn only_two_timetables_conflict_and_only_equal_known_schedules_agree() {
        let hashes = ["web", "worker"].map(str::to_owned);
        for (schedules, conflict, agree) in [
            (json!({"shop.bill": "a"}), false, true),
            (json!({"shop.bill": "b"}), true, false),
            (json!({"shop.bill": "a", "shop.mail": "b"}), false, false),
            (Value::Null, false, false),
        ] {
            let releases = beside_web(&schedules);
            assert_eq!(releases.conflict(), conflict, "{schedules}");
            assert_eq!(releases.agree(&hashes.each_ref()), agree, "{schedules}");
        }
        assert!(Releases::default().agree(&[&hashes[0]]));
    }
}
