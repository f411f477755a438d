//! The first step with a real app. The app runs without a resource, and has sign-ins and jobs when it gets one.
//!
//! It has only one pod meanwhile. That is quicker, and a job cannot stall in two pods that lack the preload.

use super::{
    Config, Kind, Operation, RealApp,
    customers::{AWAIT_NEW_POD, CHECK, VISIT},
    operation::{FollowUp, ROLLOUT_STATUS},
    placement::Placement,
    redis_move::Database,
};

/// Databases on which the app can start. Role `queue` later moves to database 1.
const DATABASES: [u32; 4] = [5, 2, 15, 0];

/// Commands that wait for `OtherDatabase`, and put the lines of its message into `$lines`.
const READ_ADVICE: &str = r#"shop() { kubectl get cabloycluster shop --output=jsonpath="$1"; }
until [ "$(shop '{.status.problems[0].reason}')" = OtherDatabase ]; do sleep 1; done
message=$(shop '{.status.problems[0].message}')
lines=${message##*write under spec: }
[ "$lines" != "$message" ] || { echo "the message has no lines to write: $message" >&2; exit 1; }
[ "$(shop '{.status.conditions[?(@.type=="Ready")].status}')" != True ] ||
  { echo "the resource is Ready in spite of: $message" >&2; exit 1; }"#;

/// Shell expression for the number of the Deployment's revision.
const REVISION: &str = r"$(kubectl get deployment shop-web --output=jsonpath='{.metadata.annotations.deployment\.kubernetes\.io/revision}')";

/// Returns the database on which the app of a seed starts.
pub fn first_database(seed: u64) -> Database {
    // The two lowest bits choose the masters, and whether the resource names the database.
    let index = usize::try_from(seed / 4 % DATABASES.len() as u64).unwrap_or_default();
    Database {
        host: "redis-main",
        db: DATABASES[index],
    }
}

fn names_database(seed: u64) -> bool {
    seed / 2 % 2 == 1
}

/// Returns the operation. It expects the app's Deployment without pods.
pub fn operation(app: RealApp, config: &Config) -> Operation {
    let database = first_database(config.seed);
    let masters = Placement::new(Some(app), config.seed).masters;
    let mut resource = app.resource(masters, &config.kinds);
    if names_database(config.seed) {
        resource["spec"]["redis"]["connections"]["default"]["db"] = database.db.into();
    }

    let mut parts = vec![
        [VISIT, CHECK].join("\n"),
        format!(
            "echo '{resource}' | kubectl apply --filename=-
kubectl wait deployment/shop-web --for=jsonpath='{{.spec.template.spec.initContainers[0].name}}' --timeout=3m
{AWAIT_NEW_POD}
{CHECK}"
        ),
    ];
    if !names_database(config.seed) && database.db != 0 {
        parts.push(follow_advice(database));
        parts.push(nothing_has_moved(app, database));
    }
    let pods = RealApp::pods(&config.kinds);
    parts.push(format!(
        "kubectl scale deployment/shop-web --replicas={pods}\n{ROLLOUT_STATUS}"
    ));

    Operation {
        script: format!(
            "kubectl wait deployments --all --for=condition=Available --timeout=3m
kubectl wait pod/customers --for=condition=Ready --timeout=3m
kubectl scale deployment/shop-web --replicas=1
{ROLLOUT_STATUS}"
        ),
        follow_ups: parts.into_iter().map(FollowUp::Commands).collect(),
        ..Operation::of_kind(Kind::Adopt)
    }
}

/// Returns the commands that write the lines of the status into the resource. The pods must then roll once.
fn follow_advice(Database { db, .. }: Database) -> String {
    format!(
        r#"{READ_ADVICE}
before={REVISION}
kubectl patch cabloycluster shop --type=merge --patch="spec: {{$lines}}"
[ "$(shop '{{.spec.redis.connections.default.db}}')" = {db} ] ||
  {{ echo "the lines do not give connection default the database {db}: $lines" >&2; exit 1; }}
kubectl wait cabloycluster/shop --for=condition=Ready --timeout=4m
{AWAIT_NEW_POD}
after={REVISION}
[ $((after - before)) = 1 ] || {{ echo "the lines led from revision $before to $after" >&2; exit 1; }}"#
    )
}

/// Returns the commands that fail if data has moved, or has reached the database that the resource named at first.
fn nothing_has_moved(app: RealApp, database: Database) -> String {
    let named = Database { db: 0, ..database };
    let mut lines = vec![CHECK.to_owned()];
    for pattern in [&format!("{}*", app.sign_in_prefix()), "bull_*later*"] {
        let list = named.send(&format!("KEYS '{pattern}'"));
        lines.push(format!(
            r#"keys=$({list})
[ -z "$keys" ] || {{ echo "database 0 has keys of the app: $keys" >&2; exit 1; }}"#
        ));
    }
    // Vona's locks are in database 0 whatever the app's own database is, so they follow the resource from the start.
    let locks = match app {
        RealApp::Vona => " | grep -v 'role redlock[: ]'",
        RealApp::Cabloy4 => "",
    };
    lines.push(format!(
        r#"events=$(kubectl get events)
if echo "$events"{locks} | grep -E 'MovingJobs|JobsMoved|SwitchedOver' >&2; then exit 1; fi"#
    ));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use std::{process::Command, time::Duration};

    use super::*;

    fn script(seed: u64) -> String {
        let config = Config {
            duration: None,
            seed,
            kinds: Vec::new(),
            settle: Duration::ZERO,
            app: Some(RealApp::Vona),
            is_generic: false,
        };
        operation(RealApp::Vona, &config).whole_script()
    }

    #[test]
    fn only_a_resource_that_leaves_out_another_database_than_0_needs_advice() {
        let advised: Vec<_> = (0..16)
            .filter(|seed| script(*seed).contains("OtherDatabase"))
            .collect();
        assert_eq!(advised, [0, 1, 4, 5, 8, 9]);
    }

    #[test]
    fn the_adoption_is_a_valid_script() {
        let script = script(0);
        let syntax_check = Command::new("sh").args(["-n", "-c", &script]).status();
        assert!(syntax_check.unwrap().success(), "{script}");
    }
}
