//! The app that the workloads run.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::SecretRef;
use crate::resource::target::Header;
use cabloy_model::enums::Framework;
use cabloy_model::names::{DEFAULT_APP_PORT, DEFAULT_VONA_PORT};
use cabloy_model::syntax::duration::Duration;

/// The app that the workloads run.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "!has(self.configMerge) || !self.configMerge || self.framework == 'vona'"
    )
    .message("configMerge is for framework vona: remove it"),
    validation = Rule::new(
        "!has(self.configFrom) || size(self.configFrom) == 0 || self.framework == 'cabloy4' || \
         (self.framework == 'vona' && (!has(self.configMerge) || self.configMerge))"
    )
    .message(
        "configFrom is merged into the configuration of framework cabloy4, and of vona with \
         configMerge: remove it, or set one of these"
    ),
    validation = Rule::new("!has(self.beanPath) || self.framework != 'generic'")
        .message(
            "beanPath is the route of CabloyJS' integration module, and framework generic has \
             none: remove it, or set another framework"
        ),
    validation = Rule::new(
        "(!has(self.warmUp) && !has(self.tenants)) || self.framework == 'cabloy4'"
    )
    .message(
        "warmUp and tenants are for framework cabloy4, whose processes wait for a first request: \
         remove them"
    ),
    validation = Rule::new("!has(self.tenants) || !has(self.warmUp) || self.warmUp")
        .message("tenants lists the tenants to warm up: remove it, or set warmUp to true")
)]
pub struct App {
    /// Name in the app's package.json. All Redis keys of the app start with it, so it is immutable. Default: the name
    /// of this resource.
    #[schemars(length(max = 63))]
    #[x_kube(
        validation = Rule::new("self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')")
            .message(
                "must be the name in the app's package.json: letters, digits, '.', '_' and '-', \
                 beginning with a letter or digit"
            )
    )]
    pub name: Option<String>,
    /// Framework of the app. `cabloy4`: CabloyJS 4. `vona`: CabloyJS 5. `generic`: any other app. It keeps
    /// its own Redis settings, or reads the roles' ConfigMaps.
    pub framework: Framework,
    #[doc = "Port on which the app listens in its pod. Default: the one that the manifest of its \
             container shows, or else 7002,\nand 7102 for vona."]
    #[schemars(range(min = 1, max = 65535))]
    #[x_kube(
        validation = Rule::new("self != 7070")
            .message(
                "7070 is the port of the agent in the same pod: let the app listen on another port"
            )
    )]
    pub port: Option<i32>,
    /// Path that answers a GET with 2xx while the app is healthy. Default: the echo route of CabloyJS for cabloy4. For
    /// other frameworks, an open port is enough.
    #[schemars(length(max = 512))]
    #[x_kube(
        validation = Rule::new("self.matches('^/[^\\\\s#]*$')")
            .message("must be a path that begins with '/', such as /healthz")
    )]
    pub health_path: Option<String>,
    /// Route of the integration module, which runs beans. Default /api/cabloy/agent/run.
    #[schemars(length(max = 512))]
    #[x_kube(
        validation = Rule::new("self.matches('^/[^\\\\s#]*$')")
            .message("must be a path that begins with '/', such as /api/cabloy/agent/run")
    )]
    pub bean_path: Option<String>,
    /// Headers of all requests of the agent to the app, health checks included. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub headers: Vec<Header>,
    /// Secrets with more configuration for the app, such as the database password. Each key holds a JSON file. Redis
    /// settings of this resource win. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub config_from: Vec<ConfigSource>,
    /// Whether Vona gets a whole configuration, or only the variables `REDIS_DEFAULT_*`. Default: true if the resource
    /// needs more than those, such as a server for each role.
    pub config_merge: Option<bool>,
    /// Send a first request to each worker process before its pod becomes ready. Without it, a CabloyJS 4 process
    /// takes no jobs. Default `true` for cabloy4. Other frameworks do not need it.
    pub warm_up: Option<bool>,
    /// Tenants (subdomains) to warm up, besides the default tenant and those that schedules name. Default: none.
    /// CabloyJS calls a tenant *instance*.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 128)))]
    #[x_kube(
        validation = Rule::new("self.all(i, i.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$'))")
            .message(
                "must be the names of tenants: letters, digits, '.', '_' and '-'; the default one \
                 needs no name here"
            )
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub tenants: Vec<String>,
    /// Startups in the app's code that may fail, as `module:name`. A failure is reported, but the pod becomes ready and
    /// takes jobs. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(max = 128)))]
    #[x_kube(
        validation = Rule::new("self.all(s, s.matches('^[^: ]+:[^: ]+$'))")
            .message(
                "must be the names of startups as the status shows them, such as shop-mail:connect"
            )
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub optional_startups: Vec<String>,
    /// Other resources that run the same app on the same Redis keys on purpose, as `name` or `namespace/name`.
    /// Write it in each of them. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 128)))]
    #[x_kube(
        validation = Rule::new("self.all(s, s.matches('^([a-z0-9-]+/)?[a-z0-9.-]+$'))")
            .message(
                "must be the names of CabloyClusters, such as shop-workers or prod/shop-workers"
            )
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub shared_with: Vec<String>,
    /// How pods shut down. Default: they keep serving for 5s.
    pub drain: Option<Drain>,
}

impl App {
    /// Returns the name in the app's package.json. `cluster` is the name of the resource.
    #[must_use]
    pub fn name<'a>(&'a self, cluster: &'a str) -> &'a str {
        self.name.as_deref().unwrap_or(cluster)
    }

    /// Returns whether a Vona app merges the configuration that the preload passes to it.
    #[must_use]
    pub fn config_merge(&self) -> bool {
        self.framework == Framework::Vona && self.config_merge.unwrap_or(false)
    }

    /// Returns whether worker processes are warmed up.
    #[must_use]
    pub fn warm_up(&self) -> bool {
        self.framework == Framework::Cabloy4 && self.warm_up.unwrap_or(true)
    }

    /// Returns the port on which the app listens, as far as the resource shows it.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
            .and_then(|port| u16::try_from(port).ok())
            .unwrap_or(match self.framework {
                Framework::Vona => DEFAULT_VONA_PORT,
                Framework::Cabloy4 | Framework::Generic => DEFAULT_APP_PORT,
            })
    }
}

/// How pods shut down.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Drain {
    /// Time for which a terminating pod keeps serving before the app gets SIGTERM, so that load balancers stop sending
    /// requests first. Default 5s; 0s disables it. At most half of terminationGracePeriodSeconds. It is a preStop hook
    /// of the app's container: a hook in your manifest replaces it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(
        validation = Rule::new("!self.matches('ms')")
            .message("must be whole seconds, such as 5s")
    )]
    pub pause: Option<Duration>,
}

impl Drain {
    /// Default pause in seconds.
    pub const DEFAULT_PAUSE_SECS: i64 = 5;
}

/// Source of more configuration for the app.
#[derive(JsonSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ConfigSource {
    /// Secret in this namespace.
    pub secret_ref: SecretRef,
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn app(framework: &str, mut fields: Value) -> App {
        fields["framework"] = json!(framework);
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn only_vona_merges_its_configuration_and_only_on_request() {
        assert!(app("vona", json!({"configMerge": true})).config_merge());
        assert!(!app("vona", json!({})).config_merge());
        assert!(!app("cabloy4", json!({"configMerge": true})).config_merge());
    }

    #[test]
    fn only_cabloy4_is_warmed_up_unless_the_resource_refuses() {
        assert!(app("cabloy4", json!({})).warm_up());
        assert!(!app("cabloy4", json!({"warmUp": false})).warm_up());
        assert!(!app("vona", json!({"warmUp": true})).warm_up());
    }

    #[test]
    fn an_app_has_the_name_of_the_resource_and_the_port_of_its_framework_by_default() {
        for (framework, fields, name, port) in [
            ("cabloy4", json!({}), "shop", 7002),
            ("vona", json!({}), "shop", 7102),
            ("vona", json!({"name": "mall", "port": 80}), "mall", 80),
        ] {
            let app = app(framework, fields);
            assert_eq!((app.name("shop"), app.port()), (name, port));
        }
    }
}
