//! Operations, drawn from a seed. Each one is a shell script, so that a failed run can print the commands that repeat
//! it.

use std::fmt::Display;

use rand::{
    RngExt as _, SeedableRng as _,
    rngs::StdRng,
    seq::{IndexedRandom as _, SliceRandom as _},
};
use serde_json::json;

use super::{
    Kind, RealApp, file_version,
    harm::{self, Masters},
    layouts::{self, PartialRelease},
    one_commit::{self, Change, Commit, MAX_OPERATOR_DELAY},
    placement::{Data, Placement},
    real_app::Release,
    redis_move::{AWAIT_END, OldServer},
    second_node,
    setup::{SERVERS, password, secrets},
    wrong_edit::{Mistake, ROLES, WrongEdit},
};
use crate::supervisor::RESTART_API_SERVER;

/// Number of the app's images: `shop:1`, `shop:2` and so on.
pub const VERSIONS: u32 = 30;

/// Second tag of the images of agent and operator, for upgrades of the chart.
pub const NEXT_VERSION: &str = "next";

/// Weight of [`Kind::MoveRedis`] in a draw, so that a run of 20 minutes has several. Most kinds have 1.
const MOVE_REDIS_WEIGHT: usize = 6;

/// Weight of each slow or failing migration, for the same reason.
const MIGRATION_WEIGHT: usize = 4;

/// Redis servers for role `queue`, as merge patches of the role.
const QUEUES: [&str; 4] = [
    r#"{"connection":null,"db":null}"#,
    r#"{"connection":null,"db":1}"#,
    r#"{"connection":"other","db":null}"#,
    r#"{"connection":"beside","db":null}"#,
];

/// Maximum time in seconds from the start of an operation to the start of a second one.
const MAX_DELAY: u32 = 30;

/// Edits of the resource, as merge patches of its spec.
const EDITS: [&str; 18] = [
    r#"{"redis":{"roles":{"cache":{"db":1}}}}"#,
    r#"{"redis":{"roles":{"cache":{"db":2,"keyPrefix":"cache_"}}}}"#,
    r#"{"redis":{"roles":{"io":{"connection":null,"host":"redis-other"}}}}"#,
    r#"{"redis":{"roles":{"io":null}}}"#,
    r#"{"agent":{"election":{"ttl":"2s"}}}"#,
    r#"{"agent":{"election":{"ttl":"4s"}}}"#,
    r#"{"agent":{"resources":{"requests":{"cpu":"20m"}}}}"#,
    r#"{"agent":{"resources":null}}"#,
    r#"{"agent":{"update":"Manual"}}"#,
    r#"{"agent":{"update":"WithRollout"}}"#,
    r#"{"app":{"drain":{"pause":"3s"}}}"#,
    r#"{"app":{"drain":{"pause":"4s"}}}"#,
    r#"{"deletionPolicy":"Orphan"}"#,
    r#"{"deletionPolicy":"Withdraw"}"#,
    r#"{"nativeSchedules":"Ignore"}"#,
    r#"{"nativeSchedules":"Guard"}"#,
    r#"{"workloads":[{"name":"shop-web","nodeOptions":"--max-old-space-size=200"}]}"#,
    r#"{"workloads":[{"name":"shop-web","container":"app"}]}"#,
];

/// A later part of an operation. Each has its own timeout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FollowUp {
    /// Runs commands for `sh`.
    Commands(String),
    /// Waits until the ticks follow the release of this Deployment.
    SchedulesOf(&'static str),
}

/// An operation and its commands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// Kind of the operation.
    pub kind: Kind,
    /// Commands for `sh`.
    pub script: String,
    /// What follows these commands.
    pub(super) follow_ups: Vec<FollowUp>,
    /// Commands that end the harm, if the operation is one.
    pub cure: Option<String>,
    /// Data of a real app that the operation destroys.
    pub(super) destroys: Vec<Data>,
    /// What a commit changes besides the image.
    pub(super) changes: Vec<Change>,
}

impl Operation {
    /// Returns whether jobs may be lost, because a server with a queue loses its data or refuses them.
    #[must_use]
    pub fn loses_jobs(&self) -> bool {
        match self.kind {
            Kind::RestartRedis => !self.script.contains("deployment/lock-"),
            // A server that takes no writes refuses new jobs.
            kind => kind == Kind::MoveFromEmptied || kind.has_no_switchover(),
        }
    }

    /// Returns whether the operation may cause a notification.
    #[must_use]
    pub fn may_alert(&self) -> bool {
        self.kind.is_harm()
            || self.kind.cuts_calls()
            || self.kind.cuts_requests()
            || matches!(
                self.kind,
                Kind::RestartRedis | Kind::FailingMigration | Kind::TroubledFileVersion
            )
    }

    /// Returns the commands with their follow-ups, for a person who repeats them.
    pub(super) fn whole_script(&self) -> String {
        let mut parts = vec![self.script.clone()];
        parts.extend(self.follow_ups.iter().map(|follow_up| match follow_up {
            FollowUp::Commands(script) => script.clone(),
            FollowUp::SchedulesOf(name) => format!("sleep 90 # The ticks must now follow {name}."),
        }));
        parts.join("\n")
    }

    /// Returns an operation without commands.
    pub(super) fn of_kind(kind: Kind) -> Self {
        Self {
            kind,
            script: String::new(),
            follow_ups: Vec::new(),
            cure: None,
            destroys: Vec::new(),
            changes: Vec::new(),
        }
    }
}

/// An endless sequence of steps. Each step is one operation, or two at the same time.
#[derive(Debug)]
pub struct Operations {
    random: StdRng,
    kinds: Vec<Kind>,
    version: u32,
    /// `fileVersion` of the module of a real app. The frameworks take 0 for none.
    file_version: u32,
    placement: Placement,
    queue: &'static str,
    /// Number of commits that have edited the startup command.
    command_edits: u32,
    /// Number of commits that have edited a schedule.
    schedule_edits: u32,
    /// Number of password changes.
    passwords: u32,
    /// Whether the last operation on the chart was an upgrade.
    upgraded: bool,
    /// Mistakes that are next. Each is made once before any repeats.
    mistakes: Vec<Mistake>,
}

impl Operations {
    /// Creates the sequence of a seed.
    #[must_use]
    pub fn new(seed: u64, kinds: &[Kind], app: Option<RealApp>) -> Self {
        Self {
            random: StdRng::seed_from_u64(seed),
            kinds: kinds.to_vec(),
            version: 1,
            file_version: 0,
            placement: Placement::new(app, seed),
            queue: QUEUES[0],
            command_edits: 0,
            schedule_edits: 0,
            passwords: 0,
            upgraded: false,
            mistakes: Vec::new(),
        }
    }

    /// Returns a step for each kind, in their order.
    pub fn each(mut self) -> impl Iterator<Item = Vec<Operation>> {
        self.kinds
            .clone()
            .into_iter()
            .map(move |kind| vec![self.operation(kind)])
    }

    fn operation(&mut self, kind: Kind) -> Operation {
        let masters = Masters {
            connections: self.placement.masters,
            main: self.placement.server_of("default"),
            password: password(self.passwords),
        };
        let mut operation = Operation::of_kind(kind);
        if let Some((script, cure)) = harm::scripts(kind, &masters) {
            operation.script = script;
            operation.cure = Some(cure);
        } else if kind == Kind::RestartRedis {
            let server = self.server_to_restart();
            operation.script = format!(
                "kubectl rollout restart deployment/{server}; kubectl rollout status deployment/{server}"
            );
            operation.destroys = self.placement.restart(server);
        } else if kind == Kind::OneCommit {
            operation.changes = self.draw_changes();
            operation.script = self.commit(&operation.changes).script();
        } else if let Some(old_server) = kind.old_server() {
            self.move_redis(old_server, &mut operation);
        } else if let Some(app) = self.placement.app
            && kind.needs_framework()
        {
            (operation.script, operation.follow_ups) = self.real_deploy(kind, app);
        } else {
            operation.script = self.safe_step(kind);
        }
        operation
    }

    fn next_version(&mut self) -> u32 {
        self.version = self.version % VERSIONS + 1;
        self.version
    }

    /// Draws one or two changes. The first one makes the operator restart the pods.
    fn draw_changes(&mut self) -> Vec<Change> {
        let mut restarts = [Change::Command, Change::Redis];
        restarts.shuffle(&mut self.random);
        let [first, other] = restarts;
        let of_app = match self.placement.app {
            Some(_) => Change::FileVersion,
            None => Change::Schedule,
        };
        match self.random.random_range(0..4) {
            0 => vec![first],
            1 => vec![first, other],
            _ => vec![first, of_app],
        }
    }

    fn commit(&mut self, changes: &[Change]) -> Commit {
        let version = self.next_version();
        let mut preparation = Vec::new();
        let mut image = deploy(version);
        let mut commands = Vec::new();
        for change in changes {
            match change {
                Change::Command => {
                    self.command_edits += 1;
                    let after_boot = self.command_edits % 2 == 1;
                    commands.push(one_commit::edit_command(self.command_edits, after_boot));
                }
                Change::Schedule => {
                    self.schedule_edits += 1;
                    commands.push(one_commit::edit_schedule(self.schedule_edits));
                }
                Change::Redis => commands.push(self.right_edit("queue")),
                Change::FileVersion => {
                    self.file_version += 1;
                    preparation.push(format!("{AUDIT} SET update-{version} outlasts"));
                    image = file_version::deploy(Release {
                        version: &version.to_string(),
                        file_version: self.file_version,
                    });
                }
            }
        }
        // Tools apply the objects of a commit in any order.
        commands.push(image);
        commands.shuffle(&mut self.random);

        let is_operator_late = self.random.random_ratio(2, 3);
        Commit {
            version,
            commands: [preparation, commands].concat(),
            arguments: self.command_edits,
            operator_delay: is_operator_late
                .then(|| self.random.random_range(1..=MAX_OPERATOR_DELAY)),
        }
    }

    fn real_deploy(&mut self, kind: Kind, app: RealApp) -> (String, Vec<FollowUp>) {
        if matches!(kind, Kind::FileVersion | Kind::TroubledFileVersion) {
            self.file_version += 1;
        }
        let release = Release {
            version: &self.next_version().to_string(),
            file_version: self.file_version,
        };
        match kind {
            Kind::FileVersion => (file_version::deploy(release), Vec::new()),
            Kind::TroubledFileVersion => {
                let version = &self.next_version().to_string();
                file_version::troubled(release, Release { version, ..release })
            }
            Kind::RecreateDeployment => (layouts::recreated_deployment(app, release), Vec::new()),
            Kind::WithdrawnCanary => self.partial_release(app).withdrawn_canary(),
            Kind::PausedWorker => self.partial_release(app).paused_worker(),
            other => unreachable!("{other} needs no framework"),
        }
    }

    /// Reserves the versions of such a release.
    fn partial_release(&mut self, app: RealApp) -> PartialRelease {
        let mut version = (self.version + 1).next_multiple_of(3);
        if version + 3 > VERSIONS {
            version = 3;
        }
        self.version = version + 3;
        PartialRelease {
            app,
            file_version: self.file_version,
            version,
        }
    }

    fn roll_back(&self) -> String {
        let mut labels = vec!["app=shop-web,cabloy.io/cluster=shop".to_owned()];
        if self.placement.app.is_some() {
            labels.push(format!("{}={}", file_version::LABEL, self.file_version));
        }
        let selector = labels.join(",");
        format!(
            r"revisions=$(kubectl get replicasets --selector={selector} \
    --output=jsonpath='{{range .items[*]}}{{.metadata.annotations.deployment\.kubernetes\.io/revision}} {{end}}')
kubectl rollout undo deployment/shop-web --to-revision=$(printf '%s\n' $revisions | sort -n | tail -n 2 | head -n 1)"
        )
    }

    fn move_redis(&mut self, old_server: OldServer, operation: &mut Operation) {
        let mut lines = Vec::new();
        // If the only master loses its data or cannot hand its records over, runs may repeat, and `StateLost` says so
        // for an hour: see docs/guides/redis.md, and rule M9 of the protocol.
        // A restart can outlast the lease.
        let loses_records = matches!(
            old_server,
            OldServer::Emptied | OldServer::ReadOnly | OldServer::Restarting
        );
        if loses_records && self.placement.masters == ["default"] {
            lines.push(self.right_edit("redlock"));
            lines.extend(AWAIT_END.map(str::to_owned));
            lines.push(AWAIT_ELECTION.to_owned());
        }

        let mut roles = "{}".to_owned();
        if old_server != OldServer::Healthy {
            let server = self.placement.server_of("default");
            operation.destroys = self.placement.data_on(server);
            // No pod could start with its queues on that server.
            if self.queue == QUEUES[2] && server == "redis-other" {
                self.queue = QUEUES[0];
                roles = format!(r#"{{"queue":{}}}"#, self.queue);
            }
        }
        let edit = self.placement.move_default(old_server);
        lines.push(edit.script(self.placement.app, &roles));
        operation.script = lines.join("\n");
    }

    fn server_to_restart(&mut self) -> &'static str {
        let placement = &self.placement;
        let mut servers = vec![
            "lock-a",
            "lock-b",
            "lock-c",
            "redis-other",
            placement.main[0],
        ];
        // If the only master loses its data, runs may repeat: see docs/guides/redis.md.
        if let [only] = placement.masters {
            servers.retain(|server| *server != placement.server_of(only));
        }
        servers.choose(&mut self.random).unwrap_or(&"lock-a")
    }

    /// Draws a right edit of a role, and returns it as a merge patch of the role.
    fn next_server(&mut self, role: &str) -> String {
        let random = &mut self.random;
        match role {
            "redlock" => {
                let Placement {
                    master_sets,
                    masters,
                    ..
                } = &mut self.placement;
                let others: Vec<_> = master_sets.iter().filter(|set| *set != masters).collect();
                *masters = others.choose(random).map_or(master_sets[0], |set| **set);
                format!(r#"{{"connections":{masters:?}}}"#)
            }
            "queue" => {
                let others: Vec<_> = QUEUES
                    .iter()
                    .filter(|queue| **queue != self.queue)
                    .collect();
                self.queue = others.choose(random).map_or(QUEUES[0], |queue| **queue);
                self.queue.to_owned()
            }
            _ => (*QUEUES.choose(random).unwrap_or(&QUEUES[0])).to_owned(),
        }
    }

    fn right_edit(&mut self, role: &str) -> String {
        let server = self.next_server(role);
        patch(&format!(
            r#"{{"redis":{{"connections":{{"typo":null}},"roles":{{"{role}":{server}}}}}}}"#
        ))
    }

    fn wrong_edit(&mut self) -> String {
        if self.mistakes.is_empty() {
            self.mistakes.extend(Mistake::ALL);
            self.mistakes.shuffle(&mut self.random);
        }
        let mistake = self.mistakes.pop().unwrap_or(Mistake::Host);
        let role = ROLES
            .choose(&mut self.random)
            .filter(|_| mistake != Mistake::Neighbour);
        let role = *role.unwrap_or(&"queue");
        let edit = WrongEdit {
            role,
            mistake,
            deploy: self
                .random
                .random_ratio(1, 4)
                .then(|| self.safe_step(Kind::Deploy)),
            ends_at_once: self.random.random_ratio(1, 4),
            correction: self
                .random
                .random_ratio(1, 2)
                .then(|| self.right_edit(role)),
        };
        edit.script()
    }

    /// Deploys the next version. `course` is what the app's `server.js` does in its migration.
    fn deploy_with_migration(&mut self, course: &str) -> String {
        let deploy = self.safe_step(Kind::Deploy);
        format!("{AUDIT} SET migration-{} {course}\n{deploy}", self.version)
    }

    fn failing_migration(&mut self) -> String {
        [
            self.deploy_with_migration("fails"),
            until_startups_are("StartupFailed"),
            self.safe_step(Kind::RollBack),
            ROLLOUT_STATUS.to_owned(),
            format!("{AUDIT} DEL migration-{}", self.version),
            deploy(self.version),
        ]
        .join("\n")
    }

    fn deploy_during_migration(&mut self) -> String {
        [
            self.deploy_with_migration("slow"),
            until_startups_are("StartupRunning"),
            self.safe_step(Kind::Deploy),
        ]
        .join("\n")
    }

    fn deploy_with_command(&mut self) -> String {
        let version = self.next_version();
        let count = r"const audit = net.connect(6379, `audit`).on(`data`, () => audit.end());
audit.write(`INCR command-${process.env.VERSION}\r\n`)";
        // A long run repeats versions, and a task with the same name would not run again for them.
        let name = format!("count-{}", self.random.random::<u16>());
        let task =
            json!({"name": name, "timeout": "60s", "target": {"command": ["node", "-e", count]}});
        let edit = |step: serde_json::Value| {
            format!("kubectl patch cabloycluster shop --type=json --patch='[{step}]'")
        };
        [
            format!("{AUDIT} DEL command-{version}"),
            edit(json!({"op": "add", "path": "/spec/startups/0", "value": task})),
            deploy(version),
            ROLLOUT_STATUS.to_owned(),
            format!("{AUDIT} GET command-{version} | grep -x 1"),
            edit(json!({"op": "remove", "path": "/spec/startups/0"})),
        ]
        .join("\n")
    }

    fn safe_step(&mut self, kind: Kind) -> String {
        let random = &mut self.random;
        match kind {
            Kind::Deploy => deploy(self.next_version()),
            Kind::SlowMigration => self.deploy_with_migration("slow"),
            Kind::FailingMigration => self.failing_migration(),
            Kind::DeployDuringMigration => self.deploy_during_migration(),
            Kind::DeployWithCommand => self.deploy_with_command(),
            Kind::RollBack => self.roll_back(),
            Kind::Restart => "kubectl rollout restart deployment/shop-web".into(),
            Kind::Scale => {
                let replicas = random.random_range(2..=4);
                format!("kubectl scale deployment/shop-web --replicas={replicas}")
            }
            Kind::Edit => patch(EDITS.choose(random).unwrap_or(&EDITS[0])),
            Kind::MoveRedlock => self.right_edit("redlock"),
            Kind::MoveQueue => self.right_edit("queue"),
            Kind::WrongEdit => self.wrong_edit(),
            Kind::FailOver => {
                self.placement.main.reverse();
                let [new, old] = self.placement.main;
                format!(
                    r#"ip=$(kubectl get pods --selector=app={old} --output=jsonpath='{{.items[0].status.podIP}}')
kubectl exec deployment/{new} -- redis-cli REPLICAOF $ip 6379
until kubectl exec deployment/{new} -- redis-cli INFO replication | grep master_link_status:up; do sleep 1; done
kubectl exec deployment/{old} -- redis-cli FAILOVER
kubectl patch service redis-main --patch='{{"spec":{{"selector":{{"app":"{new}"}}}}}}'"#
                )
            }
            Kind::ChangePassword => {
                let old = password(self.passwords);
                self.passwords += 1;
                let new = password(self.passwords);
                let changes = self.passwords;
                let secrets =
                    json!({"apiVersion": "v1", "kind": "List", "items": secrets(changes)});
                let [accept, refuse] = [format!(">{new}"), format!("<{old}")].map(|rule| {
                    harm::on_each(
                        SERVERS,
                        &format!("redis-cli ACL SETUSER shop '{rule}'-$secret"),
                    )
                });
                // Kubelet updates the files of a pod at once if the pod changes, and otherwise each minute.
                format!(
                    r#"pods=$(kubectl get pods --selector=app=shop-web --output=name)
kubectl patch secret acl --patch='{{"stringData":{{"OLD":">{old}","NEW":">{new}"}}}}'
{accept}
echo '{secrets}' | kubectl apply --server-side --force-conflicts --filename=-
kubectl annotate pods --selector=app=shop-web --overwrite password-changes={changes}
kubectl wait $pods --for=delete --timeout=5m
kubectl rollout status deployment/shop-web --timeout=5m
kubectl patch secret acl --patch='{{"stringData":{{"OLD":">{new}"}}}}'
{refuse}"#
                )
            }
            Kind::UpgradeChart => {
                self.upgraded = !self.upgraded;
                let command = if self.upgraded {
                    let chart = concat!(env!("CARGO_MANIFEST_DIR"), "/../charts/cabloy-operator");
                    format!(
                        "upgrade cabloy {chart} --reset-then-reuse-values \\\n    \
                         --set=image.tag={NEXT_VERSION},agent.image.tag={NEXT_VERSION}"
                    )
                } else {
                    "rollback cabloy".into()
                };
                format!("helm {command} --namespace=cabloy-system --wait --timeout=5m")
            }
            Kind::KillOperator => {
                "kubectl delete pods --namespace=cabloy-system --all --force --grace-period=0"
                    .into()
            }
            Kind::RestartApiServer => restart_api_server(),
            // During a rollout, the leader may be gone before the command reaches it.
            Kind::KillAgent => format!(
                "until id=$(kubectl get pod {LEADER} \
                 --output=jsonpath='{{.status.initContainerStatuses[0].containerID}}')\nctr \
                 tasks kill --signal=SIGKILL ${{id#containerd://}}; do sleep 1; done"
            ),
            Kind::KillLeader => {
                format!(
                    "until kubectl delete pod {LEADER} --force --grace-period=0; do sleep 1; done"
                )
            }
            Kind::DeleteLeader => {
                format!("until kubectl delete pod {LEADER}; do sleep 1; done")
            }
            Kind::Drain => "node=$(kubectl get nodes --output=name)\nkubectl drain $node \
                            --pod-selector='app=shop-web,!neighbour' --delete-emptydir-data; \
                            kubectl uncordon $node"
                .into(),
            Kind::DrainNode => second_node::drain(),
            Kind::PowerLoss => second_node::power_loss(),
            Kind::NoApiServer => second_node::no_api_server(&self.safe_step(Kind::Deploy)),
            Kind::Recreate => {
                "kubectl get cabloycluster shop --output=yaml | kubectl replace --force \
                 --filename=-"
                    .into()
            }
            other => unreachable!("{other} harms the app or its data, or needs a real app"),
        }
    }
}

/// Only an operator that sees the edit after the restart changes the agents' file.
fn restart_api_server() -> String {
    format!(
        r#"{RESTART_API_SERVER}
age=$(($(date +%s) % 100000 + 100000))
kubectl patch cabloycluster shop --type=merge --patch='{{"spec":{{"history":{{"maxAge":"'$age's"}}}}}}'
until kubectl get configmap shop-agent --output=yaml | grep ${{age}}000; do sleep 1; done"#
    )
}

impl Iterator for Operations {
    type Item = Vec<Operation>;

    fn next(&mut self) -> Option<Self::Item> {
        let weight = |kind: &Kind| match kind {
            Kind::WrongEdit => Mistake::ALL.len(),
            Kind::MoveRedis => MOVE_REDIS_WEIGHT,
            _ if kind.harms_old_server() => MOVE_REDIS_WEIGHT / 2,
            _ if kind.disturbs_migration() => MIGRATION_WEIGHT,
            _ => 1,
        };
        let first = *self.kinds.choose_weighted(&mut self.random, weight).ok()?;
        let second = *self.kinds.choose(&mut self.random)?;
        let mut operations = vec![self.operation(first)];
        if self.random.random_ratio(1, 3) && first.goes_with(second) {
            let mut later = self.operation(second);
            let delay = self.random.random_range(0..=MAX_DELAY);
            later.script = format!("sleep {delay}\n{}", later.script);
            operations.push(later);
        }
        Some(operations)
    }
}

/// Shell expression for the name of the leader's pod.
const LEADER: &str = "$(kubectl get cabloycluster shop --output=jsonpath={.status.leader.pod})";

/// Command for the server that has the app's log.
pub(super) const AUDIT: &str = "kubectl exec deployment/audit -- redis-cli";

/// Command that waits until the election has left its old masters.
const AWAIT_ELECTION: &str = "while kubectl get cabloycluster shop --output=jsonpath={.status.redlockMove} | grep .; do sleep 1; done";

pub(super) const ROLLOUT_STATUS: &str = "kubectl rollout status deployment/shop-web";

fn deploy(version: u32) -> String {
    deploy_to("shop-web", version)
}

/// Returns the command that gives a Deployment a version. That stands inside single quotes.
pub(super) fn deploy_to(name: &str, version: impl Display) -> String {
    let app = format!(
        r#"{{"name":"app","image":"shop:{version}","env":[{{"name":"VERSION","value":"{version}"}}]}}"#
    );
    format!(
        r#"kubectl patch deployment {name} --patch='{{"spec":{{"template":{{"spec":{{"containers":[{app}]}}}}}}}}'"#
    )
}

/// Returns the command that waits until `StartupsDone` has this reason. A long run repeats versions, and their tasks
/// do not run again. So the end of the rollout ends the wait too.
fn until_startups_are(reason: &str) -> String {
    let path = r#"{.status.conditions[?(@.type=="StartupsDone")].reason}"#;
    format!(
        "until kubectl get cabloycluster shop --output=jsonpath='{path}' | grep {reason} ||\n  \
         {ROLLOUT_STATUS} --timeout=1s; do :; done"
    )
}

/// Returns the command that applies a merge patch to the spec.
pub(super) fn patch(spec: &str) -> String {
    format!("kubectl patch cabloycluster shop --type=merge --patch='{{\"spec\":{spec}}}'")
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum as _;

    use super::*;

    #[test]
    fn a_seed_repeats_its_sequence() {
        let sequence = |seed| -> Vec<_> {
            Operations::new(seed, Kind::value_variants(), Some(RealApp::Vona))
                .take(20)
                .collect()
        };
        assert_eq!(sequence(7), sequence(7));
        assert_ne!(sequence(7), sequence(8));
    }

    #[test]
    fn the_deploys_of_real_apps_are_valid_scripts() {
        let mut kinds = Kind::value_variants().to_vec();
        kinds.retain(|kind| kind.needs_framework() || *kind == Kind::OneCommit);
        for app in [RealApp::Cabloy4, RealApp::Vona] {
            for operation in Operations::new(0, &kinds, Some(app)).each().flatten() {
                let script = operation.whole_script();
                let syntax_check = std::process::Command::new("sh")
                    .args(["-n", "-c", &script])
                    .status();
                assert!(syntax_check.unwrap().success(), "{script}");
            }
        }
    }

    #[test]
    fn the_fixed_list_has_every_kind_once_and_each_harm_has_a_cure() {
        let all = Kind::value_variants();
        let list: Vec<_> = Operations::new(0, all, Some(RealApp::Vona))
            .each()
            .flatten()
            .collect();
        assert_eq!(
            list.iter()
                .map(|operation| operation.kind)
                .collect::<Vec<_>>(),
            all
        );
        assert!(
            list.iter()
                .all(|operation| operation.cure.is_some() == operation.kind.is_harm())
        );
    }
}
