//! Edits of Redis that cannot work. They must cost no request, no tick and no job.

use serde_json::{Value, json};

use super::{neighbour, operation::patch, setup::connection};

/// Roles of the app.
pub const ROLES: [&str; 10] = [
    "redlock",
    "queue",
    "cache",
    "broadcast",
    "io",
    "limiter",
    "default",
    "model",
    "summer",
    "worker",
];

/// What is wrong with a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    Host,
    Port,
    Password,
    Secret,
    Tls,
    Database,
    Replica,
    /// It leads to the queues of the other installation.
    Neighbour,
}

impl Mistake {
    pub const ALL: [Self; 8] = [
        Self::Host,
        Self::Port,
        Self::Password,
        Self::Secret,
        Self::Tls,
        Self::Database,
        Self::Replica,
        Self::Neighbour,
    ];

    /// Returns whether only new pods can try it, so that a rollout starts without a test.
    fn names_new_secret(self) -> bool {
        matches!(self, Self::Password | Self::Secret)
    }

    fn connection(self) -> Value {
        // Running pods have this Secret, so they can test the connection.
        let mut wrong = connection("redis-main");
        if matches!(self, Self::Password | Self::Secret | Self::Tls) {
            wrong["host"] = json!("redis-other");
        }
        match self {
            Self::Host => wrong["host"] = json!("redis-typo"),
            Self::Port => wrong["port"] = json!(6380),
            Self::Password => wrong["passwordSecretRef"]["name"] = json!("redis-outdated"),
            Self::Secret => wrong["passwordSecretRef"]["name"] = json!("redis-typo"),
            Self::Tls => wrong["tls"] = json!({}),
            Self::Database => wrong["db"] = json!(99),
            Self::Replica => wrong = json!({"host": "redis-replica"}),
            Self::Neighbour => {
                wrong = json!({"host": neighbour::SERVER, "db": neighbour::DATABASE});
            }
        }
        wrong
    }
}

/// A wrong edit, and how it ends.
pub struct WrongEdit {
    pub role: &'static str,
    pub mistake: Mistake,
    /// Command of a deploy in the same moment.
    pub deploy: Option<String>,
    /// Whether the user notices the mistake before the status shows it.
    pub ends_at_once: bool,
    /// Command of the right edit. Without it, the user reverts.
    pub correction: Option<String>,
}

impl WrongEdit {
    /// Returns the commands. They fail if the status does not name the role, or if the edit replaces a pod.
    /// A rollout without a test may replace as many pods as `maxUnavailable` allows, as on a plain Deployment.
    pub fn script(self) -> String {
        let Self {
            role,
            mistake,
            deploy,
            ends_at_once,
            correction,
        } = self;
        let server = match role {
            "redlock" => json!({"connections": ["typo"]}),
            _ => json!({"connection": "typo", "host": null, "db": null}),
        };
        let edit = json!({"redis": {"connections": {"typo": mistake.connection()}, "roles": {role: server}}});
        let mut lines = vec![
            format!("# {mistake:?}\n{REMEMBER}"),
            patch(&edit.to_string()),
        ];
        lines.extend(deploy.clone());
        if !ends_at_once {
            lines.push(format!(
                "until kubectl get cabloycluster shop --output=jsonpath='{READY}' |\n  \
                 grep -E '^False .*(role {role} cannot use|roles.{role}: )'; do sleep 1; done"
            ));
            // Only new pods can try a new Secret, so those of the deploy wait too.
            let is_held = !mistake.names_new_secret();
            lines.extend(is_held.then(|| ROLLED_OUT.to_owned()));
        }
        let keeps_pods = deploy.is_none();
        if keeps_pods {
            lines.push(replaced_at_most("0"));
        }
        if let Some(correction) = correction {
            lines.push(correction);
        } else {
            lines.push(REVERT.to_owned());
            if keeps_pods && mistake.names_new_secret() {
                lines.push(MAX_UNAVAILABLE.to_owned());
                lines.push(replaced_at_most("$unavailable"));
            } else if keeps_pods {
                lines.push(replaced_at_most("0"));
            }
        }
        lines.join("\n")
    }
}

/// Returns the command that fails if more than `count` ready pods are new.
fn replaced_at_most(count: &str) -> String {
    format!(
        r#"if [ "$(living | grep -cvxF "$pods")" -gt "{count}" ]; then
  living | grep -vxF "$pods" >&2; echo 'the edit has replaced pods' >&2; exit 1
fi"#
    )
}

const REMEMBER: &str = r#"before=$(kubectl get cabloycluster shop --output=jsonpath={.spec.redis})
living() { kubectl get pods --selector=app=shop-web --no-headers | awk '$3 != "Terminating" && $2 == "2/2" {print $1}'; }
pods=$(living)"#;
const READY: &str = r#"{range .status.conditions[?(@.type=="Ready")]}{.status} {.message}{end}"#;
const ROLLED_OUT: &str = "kubectl rollout status deployment/shop-web --timeout=5m";
/// Kubernetes rounds a percentage down.
const MAX_UNAVAILABLE: &str = r"unavailable=$(kubectl get deployment/shop-web \
  --output=jsonpath='{.spec.replicas} {.spec.strategy.rollingUpdate.maxUnavailable}' |
  awk '{print $2 ~ /%/ ? int($1 * $2 / 100) : $2}')";
const REVERT: &str = r#"kubectl patch cabloycluster shop --type=json --patch="[{\"op\":\"replace\",\"path\":\"/spec/redis\",\"value\":$before}]"
kubectl wait cabloycluster/shop --for=condition=Ready --timeout=3m"#;

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Returns whether the script passes if a revert leaves `new` new pods of `replicas`.
    fn passes(mistake: Mistake, replicas: u32, max_unavailable: &str, new: u32) -> bool {
        let edit = WrongEdit {
            role: "cache",
            mistake,
            deploy: None,
            ends_at_once: true,
            correction: None,
        };
        let kubectl = format!(
            r#"first=1
kubectl() {{
  case "$1 $2" in
    "get pods") seq -f 'web-%g 2/2 Running' $first $((first + {replicas} - 1)) ;;
    "get deployment/shop-web") echo {replicas} {max_unavailable} ;;
    wait*) first=$((1 + {new})) ;;
  esac
}}"#
        );
        let script = format!("{kubectl}\n{}", edit.script());
        let output = Command::new("sh").args(["-ec", &script]).output();
        output.unwrap().status.success()
    }

    #[test]
    fn only_an_edit_without_a_test_may_replace_pods_and_no_more_than_max_unavailable() {
        for (mistake, replicas, max_unavailable, allowed) in [
            (Mistake::Secret, 4, "25%", 1),
            (Mistake::Password, 4, "25%", 1),
            (Mistake::Secret, 3, "25%", 0),
            (Mistake::Secret, 4, "0", 0),
            (Mistake::Host, 4, "25%", 0),
        ] {
            let passes = |new| passes(mistake, replicas, max_unavailable, new);
            let case = format!("{mistake:?}, {replicas} pods, {max_unavailable}");
            assert!(passes(allowed) && !passes(allowed + 1), "{case}");
        }
    }
}
