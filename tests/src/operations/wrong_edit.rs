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
            let is_held = ![Mistake::Password, Mistake::Secret].contains(&mistake);
            lines.extend(is_held.then(|| ROLLED_OUT.to_owned()));
        }
        let same_pods = deploy.is_none().then(|| SAME_PODS.to_owned());
        lines.extend(same_pods.clone());
        match correction {
            Some(correction) => lines.push(correction),
            None => lines.extend([REVERT.to_owned()].into_iter().chain(same_pods)),
        }
        lines.join("\n")
    }
}

const REMEMBER: &str = r#"before=$(kubectl get cabloycluster shop --output=jsonpath={.spec.redis})
living() { kubectl get pods --selector=app=shop-web --no-headers | awk '$3 != "Terminating" && $2 == "2/2" {print $1}'; }
pods=$(living)"#;
const READY: &str = r#"{range .status.conditions[?(@.type=="Ready")]}{.status} {.message}{end}"#;
const ROLLED_OUT: &str = "kubectl rollout status deployment/shop-web --timeout=5m";
const SAME_PODS: &str =
    r#"if living | grep -vxF "$pods" >&2; then echo 'the edit has replaced pods' >&2; exit 1; fi"#;
const REVERT: &str = r#"kubectl patch cabloycluster shop --type=json --patch="[{\"op\":\"replace\",\"path\":\"/spec/redis\",\"value\":$before}]"
kubectl wait cabloycluster/shop --for=condition=Ready --timeout=3m"#;
