//! Real apps in place of the stand-in. They declare all their work in code, and their resource names only Redis, a
//! migration and a receiver.

use cabloy_testkit::{cabloy, mariadb, vona};
use clap::ValueEnum;
use serde_json::{Value, json};

use super::{Kind, night, placement::MasterSet, setup};
use crate::images::{self, cabloy_v4};
use crate::testbed::Testbed;

/// Tables of the module `shop-jobs` in Vona.
const VONA_TABLES: &str = "create table shopSequence (value int); insert into shopSequence values (0); \
    create table shopProduct (id bigint auto_increment primary key, createdAt datetime default now(), \
    updatedAt datetime default now(), deleted bool default 0, iid int default 0, price int)";

/// Framework of a real app.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum RealApp {
    /// The app in `tests/cabloy-v4`.
    Cabloy4,
    /// The app in `tests/vona`.
    Vona,
}

impl RealApp {
    /// Operations that need neither schedules of the resource nor the roles of the stand-in.
    pub const KINDS: [Kind; 26] = [
        Kind::Deploy,
        Kind::SlowMigration,
        Kind::FailingMigration,
        Kind::DeployDuringMigration,
        Kind::RollBack,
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

    /// Returns the resource, the module `shop-jobs`, and the Deployment that adds it to the image.
    pub(super) fn manifests(self, masters: MasterSet) -> [String; 3] {
        let config = cabloy_v4::config().to_string();
        let (app, root, files, env) = match self {
            Self::Cabloy4 => (
                json!({"name": cabloy::APP, "framework": self.framework()}),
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
                json!({"framework": self.framework()}),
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
        let env = [("VERSION", "1"), ("FX_EVENTS", "/dev/null")]
            .into_iter()
            .chain(env);
        let env: Value = env
            .map(|(name, value)| json!({"name": name, "value": value}))
            .collect();
        let mount = |(key, path)| json!({"name": "code", "subPath": key, "mountPath": format!("{root}/src/module/shop-jobs/{path}")});
        let mut web = setup::app();
        web["spec"]["replicas"] = json!(2);
        web["spec"]["template"]["spec"] = json!({
            "terminationGracePeriodSeconds": 45,
            "containers": [{
                "name": "app", "image": "shop:1", "env": env, "ports": [{"containerPort": 7002}],
                "readinessProbe": {"tcpSocket": {"port": 7002}, "periodSeconds": 1},
                "volumeMounts": files.into_iter().map(mount).collect::<Value>(),
            }],
            "volumes": [{"name": "code", "configMap": {"name": "shop-code"}}],
        });
        let package = json!({"name": "egg-born-module-shop-jobs", "version": "1.0.0", "eggBornModule": {"dependencies": {"a-base": "4.0.0", "fx-probe": "1.0.0"}}});
        let mut code = setup::code();
        let module = [
            ("work.cjs", include_str!("../../fixtures/native/work.cjs")),
            (
                "cabloy4.js",
                include_str!("../../fixtures/native/cabloy4.js"),
            ),
            (
                "cabloy4-data.js",
                include_str!("../../fixtures/native/cabloy4-data.js"),
            ),
            ("vona.ts", include_str!("../../fixtures/native/vona.ts")),
            (
                "vona-data.ts",
                include_str!("../../fixtures/native/vona-data.ts"),
            ),
            ("package.json", &package.to_string()),
        ];
        for (file, text) in module {
            code["data"][file] = json!(text);
        }
        let mut redis = setup::redis();
        redis["roles"]["redlock"]["connections"] = json!(masters);
        let shop = json!({
            "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
            "spec": {
                "app": app, "workloads": [{"name": "shop-web"}], "redis": redis, "notifications": night::notifications(),
                "startups": [{"name": "migrate", "target": {"http": {"path": "/api/shop/jobs/data/migrate"}}}],
            },
        });
        [shop, code, web].map(|object| object.to_string())
    }
}
