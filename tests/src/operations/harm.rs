//! Operations that end badly, and their cures.

use super::{
    Kind,
    operation::patch,
    setup::{CLOCK, REPORT_EVERY, REPORT_TIMEOUT, REPORT_WINDOW, secret_of},
};

/// The present Redis servers of role `redlock`.
pub struct Masters<'a> {
    /// Names of the connections.
    pub connections: &'a [&'a str],
    /// Deployment behind Service `redis-main`.
    pub main: &'a str,
    /// Start of the passwords of the app's user.
    pub password: String,
}

impl Masters<'_> {
    /// Returns a script that runs a command in the pod of each master.
    fn each(&self, command: &str) -> String {
        let servers = self.connections.iter().map(|name| match *name {
            "default" => self.main,
            "other" => "redis-other",
            name => name,
        });
        on_each(servers, command)
    }
}

/// Returns a script that runs a command in the pods of these Redis servers, with the name of the Secret in `$secret`.
pub fn on_each<'a>(servers: impl IntoIterator<Item = &'a str>, command: &str) -> String {
    servers
        .into_iter()
        .map(|server| {
            let secret = secret_of(server);
            format!("secret={secret}; kubectl exec deployment/{server} -- {command}")
        })
        .collect::<Vec<_>>()
        .join("\n")
}

impl Kind {
    /// Returns whether the operation harms the app until it is cured.
    #[must_use]
    pub fn is_harm(self) -> bool {
        self.stops_reports() || matches!(self, Self::WrongHost | Self::MissingSecret)
    }

    /// Returns whether no run of schedule `report` can succeed until the cure.
    #[must_use]
    pub fn stops_reports(self) -> bool {
        use Kind::{AppDown, AppFails, AppHangs, NoPods, Suspend, WrongClock, WrongPassword};
        matches!(
            self,
            AppFails | AppHangs | AppDown | NoPods | WrongPassword | Suspend | WrongClock
        )
    }

    /// Returns the time in seconds until a harm has had its effect.
    #[must_use]
    pub fn effect(self) -> i64 {
        match self {
            Self::AppFails | Self::WrongClock => REPORT_EVERY,
            Self::AppHangs => REPORT_EVERY + REPORT_TIMEOUT,
            Self::AppDown | Self::WrongPassword => REPORT_EVERY + REPORT_WINDOW,
            _ => 0,
        }
    }
}

/// Returns the commands of a harm and of its cure. `None` if the kind does no harm.
pub fn scripts(kind: Kind, masters: &Masters<'_>) -> Option<(String, String)> {
    // A pod of the last rollout may still be ending. Then it is gone, or has a time of deletion.
    let app = |harm: &str| {
        format!(
            "for pod in $(kubectl get pods --selector=app=shop-web --output=name); do\n  \
             kubectl exec $pod --container=app -- sh -c 'echo {harm} >/dev/shm/shop-harm' ||\n    \
             [ \"$(kubectl get $pod --ignore-not-found \
             --output=jsonpath='{{.kind}}{{.metadata.deletionTimestamp}}')\" != Pod ]\ndone"
        )
    };
    let secret = |name: &str| {
        patch(&format!(
            r#"{{"redis":{{"connections":{{"default":{{"passwordSecretRef":{{"name":"{name}"}}}}}}}}}}"#
        ))
    };
    let lock_host = |connection: &str, connections: &[&str]| {
        patch(&format!(
            r#"{{"redis":{{"connections":{{"typo":{connection}}},"roles":{{"redlock":{{"connections":{connections:?}}}}}}}}}"#
        ))
    };
    let accept = |password: &str| {
        masters.each(&format!(
            "redis-cli ACL SETUSER shop resetpass '>{password}'-$secret"
        ))
    };
    // The server reads the file all the time, so it must never be empty.
    let clock = |shift: &str| masters.each(&format!("sh -c 'echo {shift} 1<>{CLOCK}'"));
    let scale = |replicas: u32| format!("kubectl scale deployment/shop-web --replicas={replicas}");
    Some(match kind {
        Kind::AppFails => (app("fails"), app("none")),
        Kind::AppHangs => (app("hangs"), app("none")),
        Kind::AppDown => (app("down"), app("none")),
        Kind::NoPods => (scale(0), scale(3)),
        Kind::WrongHost => (
            lock_host(r#"{"host":"redis-typo"}"#, &["typo"]),
            lock_host("null", masters.connections),
        ),
        Kind::WrongPassword => (
            [
                accept("other"),
                masters.each("redis-cli CLIENT KILL USER shop"),
            ]
            .join("\n"),
            accept(&masters.password),
        ),
        Kind::MissingSecret => (secret("redis-typo"), secret("redis-main")),
        Kind::Suspend => ("cabloy suspend --all".into(), "cabloy resume --all".into()),
        Kind::WrongClock => (clock("+1d"), clock("+0d") + "\ncabloy rewind"),
        _ => return None,
    })
}
