//! A real app with the module in `tests/fixtures/deploys`, and the tenants "" and north.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use cabloy_testkit::cabloy::{self, Pod};
use cabloy_testkit::mariadb::MariaDb;
use cabloy_testkit::npm;
use cabloy_testkit::vona::{self, full_app};
use serde_json::{Value, json};

use crate::harness::startup;

pub enum App {
    Cabloy4(cabloy::Project, MariaDb),
    Vona(full_app::Project, MariaDb),
}

/// Copies the module into `sources`, with the file `main` as `name`.
fn add_module(sources: &Path, main: &str, name: &str) {
    let fixture = npm::fixture("fixtures/deploys");
    fs::create_dir_all(sources).unwrap();
    fs::copy(fixture.join("work.cjs"), sources.join("work.cjs")).unwrap();
    fs::copy(fixture.join(main), sources.join(name)).unwrap();
}

impl App {
    /// It also has the disabled tenant gone.
    pub async fn cabloy4() -> Self {
        let project = cabloy::Project::new();
        let module = project.dir().join("src/module/shop-release");
        add_module(&module.join("backend/src"), "cabloy4.js", "main.js");
        let package = json!({"name": "egg-born-module-shop-release", "version": "1.0.0", "eggBornModule": {"dependencies": {"a-base": "4.0.0"}}});
        fs::write(module.join("package.json"), package.to_string()).unwrap();

        let database = cabloy::database().await;
        let table = format!("{}.aInstance", cabloy::APP);
        let rows = "('gone', 1, '', '{}'), ('north', 0, '', '{}')";
        let _ = database.query(&format!(
            "insert into {table} (name, disabled, title, config) values {rows}"
        ));
        Self::Cabloy4(project, database)
    }

    pub fn vona() -> Self {
        let project = full_app::Project::new(&json!({"instance": {"instances": {"north": {}}}}));
        add_module(
            &project.dir().join("src/module/shop-release/src"),
            "vona.ts",
            "index.ts",
        );
        Self::Vona(project, full_app::database())
    }

    /// Describes the app, its queues and its migration in the agents' file.
    pub fn describe(&self, file: &mut Value) {
        let (framework, name, queue) = match self {
            Self::Cabloy4(..) => ("cabloy4", cabloy::APP, "||a-base||schedule"),
            Self::Vona(..) => ("vona", vona::APP, "||a-schedule.queue.schedule"),
        };
        let prefix = format!("bull_{name}:queue");
        file["app"] =
            json!({"name": name, "framework": framework, "port": 1, "health": {"tcp": {}}});
        file["guard"] = json!({"role": "queue", "prefix": prefix, "queue": queue, "startups": {"role": "queue", "keys": "none:*:startupDebounce:*"}});
        file["queues"] = json!({"role": "queue", "prefix": prefix});

        let mut migrate = startup("migrate");
        migrate["target"]["http"]["path"] = json!("/api/shop/release/work/migrate");
        migrate["retry"]["limit"] = json!(1_000);
        let mut tasks = Vec::new();
        if let Self::Cabloy4(..) = self {
            let mut warm_up = startup("warm-up");
            warm_up["run"] = json!("OncePerPod");
            // A tick would create the data of north and gone at once, which deadlocks in CabloyJS.
            warm_up["target"] = json!({"warmUp": {"tenants": ["", "north"]}});
            warm_up["retry"]["limit"] = json!(100);
            migrate["after"] = json!(["warm-up"]);
            tasks.push(warm_up);
        }
        tasks.push(migrate);
        file["startups"] = json!(tasks);
    }

    pub fn spawn(
        &mut self,
        name: &str,
        redis: SocketAddr,
        env: Vec<(&'static str, String)>,
    ) -> Pod {
        match self {
            Self::Cabloy4(project, database) => {
                let config =
                    json!({"modules": {"fx-probe": {"schedules": {"tick": {"disable": true}}}}});
                let pod = project.pod(name, database, redis).config(&config);
                let mut pod = pod.preload(&json!({"guardsStartups": true}));
                for (name, value) in env {
                    pod = pod.env(name, value);
                }
                pod.spawn().unwrap()
            }
            Self::Vona(project, database) => {
                project.env = env;
                let boot = json!({"app": vona::APP, "framework": "vona", "roles": []});
                project
                    .spawn(name, 1, database, redis, Some(&boot))
                    .unwrap()
            }
        }
    }
}
