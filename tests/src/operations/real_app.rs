//! Real apps in place of the stand-in. They declare all their work in code, and their resource names only Redis, a
//! migration and a receiver.

use cabloy_testkit::{cabloy, mariadb, vona};
use clap::ValueEnum;
use serde_json::{Value, json};

use super::{
    Kind, customers, file_version, night, own_settings::OwnSettings, placement::MasterSet, setup,
};
use crate::images::{self, cabloy_v4};
use crate::testbed::Testbed;

/// Tables of the module `shop-jobs` in Vona.
const VONA_TABLES: &str = "create table shopSequence (value int); insert into shopSequence values (0); \
    create table shopProduct (id bigint auto_increment primary key, createdAt datetime default now(), \
    updatedAt datetime default now(), deleted bool default 0, iid int default 0, price int)";

/// Further tenant of the app in [`Kind::TroubledFileVersion`].
pub const SECOND_TENANT: &str = "north";

/// What differs between the manifests of two releases.
#[derive(Clone, Copy, Debug)]
pub struct Release<'a> {
    /// Tag of the image, or a variable of the shell that has it.
    pub version: &'a str,
    pub file_version: u32,
}

/// Framework of a real app.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum RealApp {
    /// The app in `tests/apps/cabloy-v4`.
    Cabloy4,
    /// The app in `tests/apps/vona`.
    Vona,
}

impl RealApp {
    /// Operations that need neither schedules of the resource nor the roles of the stand-in.
    pub const KINDS: [Kind; 33] = [
        Kind::Deploy,
        Kind::SlowMigration,
        Kind::FailingMigration,
        Kind::DeployDuringMigration,
        Kind::DeployWithCommand,
        Kind::OneCommit,
        Kind::RollBack,
        Kind::FileVersion,
        Kind::RecreateDeployment,
        Kind::WithdrawnCanary,
        Kind::PausedWorker,
        Kind::Restart,
        Kind::Scale,
        Kind::MoveRedlock,
        Kind::MoveQueue,
        Kind::MoveRedis,
        Kind::MoveFromFull,
        Kind::MoveFromReadOnly,
        Kind::MoveFromEmptied,
        Kind::MoveFromRestarting,
        Kind::RestartRedis,
        Kind::FailOver,
        Kind::ChangePassword,
        Kind::UpgradeChart,
        Kind::KillOperator,
        Kind::RestartApiServer,
        Kind::KillAgent,
        Kind::KillLeader,
        Kind::DeleteLeader,
        Kind::Drain,
        Kind::AppFails,
        Kind::AppHangs,
        Kind::Suspend,
    ];

    /// Starts the database, imports the app's image, and returns its name.
    pub(super) async fn prepare(self, stage: &Testbed) -> anyhow::Result<String> {
        let built = tokio::task::spawn_blocking(move || {
            let app = match self {
                Self::Cabloy4 => (
                    cabloy_v4::app()?,
                    format!("docker.io/library/{}:1", cabloy::APP),
                ),
                Self::Vona => (images::vona::app()?, images::vona::NAME.to_owned()),
            };
            anyhow::Ok((app, cabloy_v4::database()?))
        });
        let ((app, name), database) = built.await??;
        stage.cluster.import_image(&app).await;
        stage.cluster.import_image(&database).await;
        stage.apply(&cabloy_v4::database_manifest()).await;
        stage.rolled_out("deployment/db").await;
        let create = format!(
            "mariadb --host=127.0.0.1 --user={0} --password={0} --execute='create database {1}; use {1}; {VONA_TABLES}'",
            mariadb::USER,
            vona::APP
        );
        stage
            .kubectl(&["exec", "deployment/db", "--", "sh", "-c", &create])
            .await;
        Ok(name)
    }

    /// Returns the framework's name in the resource.
    pub(super) fn framework(self) -> &'static str {
        match self {
            Self::Cabloy4 => "cabloy4",
            Self::Vona => "vona",
        }
    }

    /// Returns the start of the keys that have the sign-ins.
    pub(super) fn sign_in_prefix(self) -> &'static str {
        match self {
            Self::Cabloy4 => "auth_cabloyfx:",
            Self::Vona => "cache_shop:",
        }
    }

    /// Returns the route that visitors ask for.
    pub(super) fn route(self) -> &'static str {
        match self {
            Self::Cabloy4 => "/api/fx/probe/probe/ping",
            Self::Vona => vona::full_app::HEALTH,
        }
    }

    /// Returns the number of pods after the adoption, in a run of these kinds.
    pub(super) fn pods(kinds: &[Kind]) -> u32 {
        if kinds.contains(&Kind::TroubledFileVersion) {
            3
        } else {
            2
        }
    }

    /// Returns the Deployment with a second tenant, and the probes and strategy of the framework's example.
    fn deployment_like_example(
        self,
        release: Release<'_>,
        own: &OwnSettings,
    ) -> anyhow::Result<Value> {
        let (manifests, variables) = match self {
            Self::Cabloy4 => {
                let tenant = |name| json!({"subdomain": name, "password": "", "title": "", "config": {"a-base": {"cors": {"whiteList": "http://localhost"}}}});
                let mut config = own.cabloy4_config();
                config["instances"] = json!(["", SECOND_TENANT].map(tenant));
                (
                    include_str!("../../../examples/overlays/base/web.yaml"),
                    vec![("EGG_APP_CONFIG", config.to_string())],
                )
            }
            Self::Vona => {
                let mut variables = own.variables(self);
                variables.push(("SECOND_TENANT", SECOND_TENANT.to_owned()));
                (include_str!("../../../examples/vona/web.yaml"), variables)
            }
        };
        let example: Value =
            serde_yaml::from_str(manifests.split("\n---").next().unwrap_or_default())?;
        let original = &example["spec"]["template"]["spec"]["containers"][0];

        let mut web = self.deployment("shop-web", release, &variables);
        web["spec"]["strategy"] = example["spec"]["strategy"].clone();
        let container = &mut web["spec"]["template"]["spec"]["containers"][0];
        container["ports"][0]["name"] = original["ports"][0]["name"].clone();
        for probe in ["startupProbe", "readinessProbe", "livenessProbe"] {
            anyhow::ensure!(original[probe].is_object(), "the example has no {probe}");
            container[probe] = original[probe].clone();
        }
        Ok(web)
    }

    /// Returns a Deployment that adds the module `shop-jobs` to the image. `overrides` sets variables.
    pub(super) fn deployment(
        self,
        name: &str,
        release: Release<'_>,
        overrides: &[(&str, String)],
    ) -> Value {
        let config = cabloy_v4::config().to_string();
        let (root, files, env) = match self {
            Self::Cabloy4 => (
                "/app",
                vec![
                    ("cabloy4.js", "backend/src/main.js"),
                    ("cabloy4-data.js", "backend/src/data.js"),
                    ("work.cjs", "backend/src/work.cjs"),
                    ("package.json", "package.json"),
                ],
                vec![("EGG_WORKERS", "1"), ("EGG_APP_CONFIG", &config)],
            ),
            Self::Vona => (
                "/app/dist/docker",
                vec![
                    ("vona.ts", "src/index.ts"),
                    ("vona-data.ts", "src/data.ts"),
                    ("work.cjs", "src/work.cjs"),
                ],
                vec![
                    ("SERVER_WORKERS", "1"),
                    ("SERVER_LISTEN_HOSTNAME", "0.0.0.0"),
                    ("SERVER_LISTEN_PORT", "7002"),
                    ("DATABASE_CLIENT_MYSQL_HOST", "db"),
                    ("DATABASE_CLIENT_MYSQL_USER", mariadb::USER),
                    ("DATABASE_CLIENT_MYSQL_PASSWORD", mariadb::USER),
                ],
            ),
        };
        let number = release.file_version.to_string();
        let env: Value = [
            ("VERSION", release.version),
            ("FILE_VERSION", &number),
            ("FX_EVENTS", "/dev/null"),
        ]
        .into_iter()
        .chain(env)
        .filter(|(name, _)| overrides.iter().all(|(other, _)| other != name))
        .chain(
            overrides
                .iter()
                .map(|(name, value)| (*name, value.as_str())),
        )
        .map(|(name, value)| json!({"name": name, "value": value}))
        .collect();
        let mount = |(key, path)| json!({"name": "code", "subPath": key, "mountPath": format!("{root}/src/module/shop-jobs/{path}")});
        let image = format!("shop:{}", release.version);
        let pod = json!({
            "terminationGracePeriodSeconds": 45,
            "containers": [{
                "name": "app", "image": image, "env": env, "ports": [{"containerPort": 7002}],
                "readinessProbe": {"tcpSocket": {"port": 7002}, "periodSeconds": 1},
                "volumeMounts": files.into_iter().map(mount).collect::<Value>(),
            }],
            "volumes": [{"name": "code", "configMap": {"name": "shop-code"}}],
        });
        json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
            "spec": {
                "replicas": 2, "selector": {"matchLabels": {"app": name}},
                "template": {"metadata": {"labels": {"app": name, (file_version::LABEL): number}}, "spec": pod},
            },
        })
    }

    /// Returns the resource for a run of these kinds. It names no database for connection `default`.
    pub(super) fn resource(self, masters: MasterSet, kinds: &[Kind]) -> Value {
        let mut app = json!({"framework": self.framework()});
        if self == Self::Cabloy4 {
            app["name"] = json!(cabloy::APP);
            if kinds.contains(&Kind::TroubledFileVersion) {
                app["tenants"] = json!([SECOND_TENANT]);
            }
        }
        let mut redis = setup::redis();
        redis["roles"]["redlock"]["connections"] = json!(masters);
        json!({
            "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
            "spec": {
                "app": app, "workloads": [{"name": "shop-web"}], "redis": redis, "notifications": night::notifications(),
                "startups": [{"name": "migrate", "target": {"http": {"path": "/api/shop/jobs/data/migrate"}}}],
            },
        })
    }

    /// Returns the module `shop-jobs`, the customers, and the Deployment for a run of these kinds. That has no pods yet.
    pub(super) fn manifests(
        self,
        own: &OwnSettings,
        kinds: &[Kind],
    ) -> anyhow::Result<[String; 3]> {
        let first = Release {
            version: "1",
            file_version: 0,
        };
        let mut web = if kinds.contains(&Kind::TroubledFileVersion) {
            self.deployment_like_example(first, own)?
        } else {
            self.deployment("shop-web", first, &own.variables(self))
        };
        web["spec"]["replicas"] = json!(0);
        let package = json!({"name": "egg-born-module-shop-jobs", "version": "1.0.0", "eggBornModule": {"dependencies": {"a-base": "4.0.0", "fx-probe": "1.0.0"}}});
        let mut code = setup::code();
        let module = [
            (
                "work.cjs",
                include_str!("../../apps/fixtures/native/work.cjs"),
            ),
            (
                "cabloy4.js",
                include_str!("../../apps/fixtures/native/cabloy4.js"),
            ),
            (
                "cabloy4-data.js",
                include_str!("../../apps/fixtures/native/cabloy4-data.js"),
            ),
            (
                "vona.ts",
                include_str!("../../apps/fixtures/native/vona.ts"),
            ),
            (
                "vona-data.ts",
                include_str!("../../apps/fixtures/native/vona-data.ts"),
            ),
            ("package.json", &package.to_string()),
        ];
        for (file, text) in module {
            code["data"][file] = json!(text);
        }
        Ok([code, customers::manifest(self), web].map(|object| object.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operations::adoption::first_database;

    #[test]
    fn the_probes_of_the_examples_reach_the_port_of_the_real_apps() {
        for app in [RealApp::Cabloy4, RealApp::Vona] {
            let release = Release {
                version: "1",
                file_version: 0,
            };
            let own = OwnSettings::of_database(first_database(0));
            let web = app.deployment_like_example(release, &own).unwrap();
            let container = &web["spec"]["template"]["spec"]["containers"][0];
            let port = container["ports"][0]["name"].as_str().unwrap();
            assert_eq!(container["livenessProbe"]["tcpSocket"]["port"], port);
        }
    }
}
