//! Tests of the first start with a resource, in apps that have had their own Redis settings.

use std::fs;

use cabloy_model::role_contents::VONA_ROLES;
use cabloy_testkit::certs::Authority;
use cabloy_testkit::port::free_port;
use cabloy_testkit::redis::{Redis, Sentinels};
use serde_json::{Value, json};

use super::vona_app::plain;
use super::{Ended, Pod};

/// Prints where each client connects, and the report for the agent.
const PRINT: &str = r"
const places = Object.fromEntries(clients.map(({ name, host, port, db, cabloyClient, enableReadyCheck }) =>
  [name, { host, port, db, cabloyClient, enableReadyCheck }]));
process.stdout.write(JSON.stringify({ places, report: require('../boot/adoption.cjs').report }), () => process.exit(0));
";

const VONA: &str = r"
import { createRequire } from 'node:module';
import { start } from './start.mjs';
const require = createRequire(import.meta.url);
await start([], {});
const clients = require('../boot/vona.cjs').configuredClients().map((options, index) =>
  ({ ...options, name: Object.keys(globalThis.__app__.config.redis.clients)[index] }));
";

const CABLOY4: &str = r"
process.argv.push('worker', 'egg-core');
require.cache[require.resolve('./src/backend/facts')] = { loaded: true, exports() {} };
require('../load.js');
const clients = require('../boot/cabloy4-config.cjs').configuredClients().map(options => ({ ...options, name: options.label }));
";

const NAMES: [&str; 4] = ["cache", "default", "queue", "redlock"];

/// App whose own clients use `own`, with the further settings of `clients`.
struct Shop {
    pod: Pod,
    is_vona: bool,
}

impl Shop {
    fn vona(own: &Value, clients: &Value) -> Self {
        let mut pod = plain();
        pod.env("REDIS_DEFAULT_HOST", own["host"].as_str().unwrap());
        pod.env("REDIS_DEFAULT_PORT", &own["port"].to_string());
        pod.env("REDIS_DEFAULT_DB", &own["db"].to_string());
        pod.env(
            "REDIS_DEFAULT_PASSWORD",
            own["password"].as_str().unwrap_or_default(),
        );
        let config = json!({"redis": {"clients": clients}});
        pod.text(
            "app/config/config.prod.ts",
            &format!("export default async () => ({config});"),
        );
        pod.text("app/places.mjs", &[VONA, PRINT].concat());
        Self { pod, is_vona: true }
    }

    fn cabloy4(own: &Value, clients: &Value) -> Self {
        let pod = Pod::new("cabloy4");
        let mut all = json!({});
        for name in NAMES {
            all[name] = own.clone();
            all[name]["label"] = json!(name);
            for (field, value) in clients[name].as_object().into_iter().flatten() {
                all[name][field] = value.clone();
            }
        }
        let config = json!({"redis": {"clients": all}});
        pod.text(
            "app/src/backend/config/config.prod.js",
            &format!("module.exports = {config};"),
        );
        pod.text("app/places.js", &[CABLOY4, PRINT].concat());
        Self {
            pod,
            is_vona: false,
        }
    }

    /// Returns Vona with one connection, Vona with a merged configuration, and `CabloyJS` 4, each with this resource.
    fn each(own: &Value, clients: &Value, resource: &Value) -> [Self; 3] {
        let merging = Self::vona(own, clients);
        merging.pod.boot(|boot| boot["configMerge"] = json!(true));
        let all = [
            Self::vona(own, clients),
            merging,
            Self::cabloy4(own, clients),
        ];
        for (index, shop) in all.iter().enumerate() {
            let roles = if index == 0 {
                &["default"][..]
            } else {
                &NAMES[..3]
            };
            for role in roles {
                shop.pod.role(role, resource);
            }
            shop.pod.role("redlock", &json!([resource]));
            shop.adopt(&json!("own"), &json!({}));
        }
        all
    }

    fn adopt(&self, earlier: &Value, states: &Value) {
        let clients: Value = VONA_ROLES
            .iter()
            .map(|name| (*name, earlier.clone()))
            .collect();
        self.pod
            .boot(|boot| boot["adoption"] = json!({"clients": clients, "states": states}));
    }

    fn launch(&self) -> Ended {
        let (node, script) = if self.is_vona {
            ("node24", "places.mjs")
        } else {
            ("node12", "places.js")
        };
        self.pod.node(node, &[script])
    }

    /// Returns all that the app prints.
    fn run(&self) -> Value {
        let ended = self.launch();
        serde_json::from_str(&ended.stdout).unwrap_or_else(|_| panic!("{ended:?}"))
    }

    /// Returns the places of `cache` and `queue` as `<port>/<db>`, and the report.
    fn start(&self) -> ([String; 2], Value) {
        let seen = self.run();
        let place = |name| {
            format!(
                "{}/{}",
                seen["places"][name]["port"], seen["places"][name]["db"]
            )
        };
        (["cache", "queue"].map(place), seen["report"].clone())
    }
}

fn at(redis: &Redis, db: u32) -> Value {
    json!({"host": "127.0.0.1", "port": redis.addr().port(), "db": db})
}

fn place(redis: &Redis, db: u32) -> String {
    format!("{}/{db}", redis.addr().port())
}

#[test]
#[ignore = "e2e"]
fn a_client_stays_in_its_own_database_until_the_operator_knows_that_it_follows() {
    let redis = Redis::start();
    for shop in Shop::each(&at(&redis, 3), &json!({"queue": {"db": 5}}), &at(&redis, 0)) {
        let (places, report) = shop.start();
        assert_eq!(places, [place(&redis, 3), place(&redis, 5)]);
        let kept = json!({"client": at(&redis, 5), "hasPassword": false, "isSameServer": true});
        assert_eq!(report["kept"]["queue"], kept);
        assert_eq!(report["hasOwnSettings"], true, "{report}");
        serde_json::from_value::<cabloy_model::adoption::ClientsReport>(report).unwrap();

        shop.adopt(&json!("own"), &json!({"follows": ["queue"]}));
        let (places, report) = shop.start();
        assert_eq!(places, [place(&redis, 3), place(&redis, 0)]);
        assert_eq!(report["hasOwnSettings"], false);
    }
}

#[test]
#[ignore = "e2e"]
fn another_server_keeps_its_clients_and_another_name_of_the_same_one_does_not() {
    let (old, new) = (Redis::builder().password("secret").start(), Redis::start());
    let mut own = at(&old, 2);
    own["password"] = json!("secret");
    for shop in Shop::each(&own, &json!({}), &at(&new, 2)) {
        let (places, report) = shop.start();
        assert_eq!(places, [place(&old, 2), place(&old, 2)]);
        assert_eq!(report["kept"]["cache"]["isSameServer"], false);
        super::assert_no_secret("the report", &report.to_string());
    }

    let alias = json!({"host": "localhost", "port": new.addr().port(), "db": 2});
    for shop in Shop::each(&alias, &json!({"queue": {"db": 5}}), &at(&new, 2)) {
        let (places, report) = shop.start();
        assert_eq!(places, [place(&new, 2), place(&new, 5)]);
        let kept = report["kept"].as_object().unwrap();
        assert_eq!(kept.keys().collect::<Vec<_>>(), ["queue"]);
        assert_eq!(kept["queue"]["isSameServer"], true);
    }
    assert!(!new.run::<String>(&["INFO", "keyspace"]).contains("keys="));
}

#[test]
#[ignore = "e2e"]
fn a_server_with_tls_is_found_under_another_name() {
    let authority = Authority::new().unwrap();
    let redis = Redis::builder().tls(&authority, false).start();
    let port = redis.addr().port();
    let own =
        json!({"host": "localhost", "port": port, "db": 3, "tls": {"rejectUnauthorized": false}});
    let shop = Shop::cabloy4(&own, &json!({}));
    let mut role = at(&redis, 0);
    role["tls"] = json!({"ca": shop.pod.secret("ca.crt", &authority.pem)});
    shop.pod.role("queue", &role);
    shop.adopt(&json!("own"), &json!({}));
    assert_eq!(shop.start().1["kept"]["queue"]["isSameServer"], true);
}

#[test]
#[ignore = "e2e"]
fn an_address_without_a_server_is_a_placeholder_unless_it_has_had_the_data() {
    let redis = Redis::start();
    let port = free_port().unwrap();
    let own = json!({"host": "127.0.0.1", "port": port, "db": 3});
    for shop in Shop::each(&own, &json!({}), &at(&redis, 0)) {
        shop.adopt(&json!("own"), &json!({"stays": {"queue": null}}));
        assert_eq!(shop.start().0, [place(&redis, 0), format!("{port}/3")]);
    }
}

#[test]
#[ignore = "e2e"]
fn only_an_app_with_the_same_server_database_and_login_needs_no_resource() {
    let redis = Redis::start();
    for (queue, has_own_settings) in [(json!({}), true), (json!({"password": "old"}), false)] {
        for shop in Shop::each(&at(&redis, 3), &json!({"queue": queue}), &at(&redis, 3)) {
            let (_, report) = shop.start();
            assert_eq!(report["kept"], json!({}));
            assert_eq!(report["hasOwnSettings"], has_own_settings, "{queue}");
        }
    }
}

#[test]
#[ignore = "e2e"]
fn after_the_removal_an_app_starts_only_with_its_earlier_settings_or_the_kept_ones() {
    let (image, kept) = (Redis::start(), Redis::start());
    let apps = |own: &Value| Shop::each(own, &json!({}), &at(&kept, 3));
    let reports = apps(&at(&image, 1)).map(|shop| {
        shop.pod.boot(|boot| boot["adoption"] = json!({}));
        shop.start().1
    });
    for (own, starts) in [
        (at(&image, 1), true),
        (at(&kept, 3), true),
        (at(&kept, 5), false),
        (at(&image, 5), false),
    ] {
        for (shop, report) in apps(&own).iter().zip(&reports) {
            let stored = json!({"ownPlaces": report["ownPlaces"]});
            shop.pod.boot(|boot| boot["adoption"] = stored);
            if starts {
                assert_eq!(shop.start().0, [place(&kept, 3), place(&kept, 3)]);
            } else {
                let log = shop.launch().stderr;
                let ways = [&place(&kept, 3), "cabloy.io/inject=false"];
                assert!(ways.iter().all(|way| log.contains(way)), "{own}: {log}");
            }
        }
    }
}

#[test]
#[ignore = "e2e"]
fn a_client_that_ignored_the_variables_of_0_6_0_stays_where_they_left_it() {
    let (image, old, new) = (Redis::start(), Redis::start(), Redis::start());
    let over_old = json!({"ownOver": at(&old, 0)});
    let own_queue = json!({"queue": {"db": 3}});
    for (resource, expected) in [(at(&old, 0), place(&old, 0)), (at(&new, 0), place(&new, 0))] {
        for shop in &Shop::each(&at(&image, 7), &own_queue, &resource)[..2] {
            shop.adopt(&over_old, &json!({}));
            let (places, report) = shop.start();
            assert_eq!(places, [expected.clone(), place(&old, 3)]);
            assert_eq!(report["unmoved"], json!(["queue"]));
        }
    }

    // The resource names that place now.
    let [_, shop, _] = Shop::each(&at(&image, 7), &own_queue, &at(&old, 0));
    fs::write(shop.pod.path("boot/queue.json"), at(&old, 3).to_string()).unwrap();
    shop.adopt(&over_old, &json!({}));
    let (_, report) = shop.start();
    assert_eq!(
        (&report["kept"], &report["unmoved"]),
        (&json!({}), &json!(["queue"]))
    );
}

#[test]
#[ignore = "e2e"]
fn a_reported_place_outlasts_the_own_settings() {
    let redis = Redis::start();
    let known = json!({"stays": {"queue": {"client": at(&redis, 3), "isSameServer": true}}});
    let placeholder = json!({"host": "image.invalid", "port": 6379, "db": 0});
    for (own, db) in [(at(&redis, 0), 3), (placeholder, 0)] {
        for shop in Shop::each(&own, &json!({}), &at(&redis, db)) {
            shop.adopt(&json!("own"), &known);
            let ([_, queue], report) = shop.start();
            assert_eq!(queue, place(&redis, 3));
            assert_eq!(report["kept"]["queue"].is_null(), db == 3);
        }
    }
}

#[test]
#[ignore = "e2e"]
fn neither_a_deleted_secret_nor_a_narrow_acl_takes_a_client_from_its_data() {
    let (old, new) = (Redis::start(), Redis::start());
    let mut earlier = at(&old, 0);
    earlier["password"] = json!({"$file": "/deleted"});
    let [shop, ..] = Shop::each(&at(&new, 7), &json!({"queue": {"db": 3}}), &at(&old, 0));
    shop.adopt(&json!({"ownOver": earlier}), &json!({}));
    assert_eq!(shop.start().0, [place(&old, 0), place(&old, 3)]);

    let () = old.run(&["ACL", "SETUSER", "default", "resetkeys", "~other:*"]);
    let [.., shop] = Shop::each(&at(&old, 0), &json!({}), &at(&new, 0));
    assert_eq!(shop.start().0, [place(&old, 0), place(&old, 0)]);
}

#[test]
#[ignore = "e2e"]
fn a_client_that_is_in_its_place_already_borrows_no_server() {
    let redis = Redis::start();
    for shop in Shop::each(&at(&redis, 3), &json!({}), &at(&redis, 3)) {
        let file = shop.pod.path("leader.json");
        let clients = json!({"cache": {}, "default": {}});
        shop.pod.boot(|boot| {
            boot["borrowing"] = json!({"leaderFile": file, "secrets": {}, "clients": clients});
        });
        shop.pod.write(
            "leader.json",
            &json!({"floor": {"adoption": {"follows": ["default"]}}}),
        );
        let places = shop.run()["places"].take();
        assert_eq!(places["cache"]["cabloyClient"], Value::Null);
        assert_eq!(places["default"]["cabloyClient"], "default");
    }
}

#[test]
#[ignore = "e2e"]
fn a_client_that_stays_behind_sentinels_keeps_its_other_options() {
    let (old, new) = (Redis::start(), Redis::start());
    let replica = Redis::start();
    replica.replicate(&old);
    let sentinels = Sentinels::start(&old);
    let [shop, ..] = Shop::each(&at(&old, 3), &json!({}), &at(&new, 0));
    let mut config = json!({"redis": {"base": sentinels.client()}});
    config["redis"]["base"]["db"] = json!(3);
    shop.pod.text(
        "app/config/config.prod.ts",
        &format!("export default async () => ({config});"),
    );
    let seen = shop.run();
    assert_eq!(seen["report"]["kept"]["queue"]["client"]["db"], 3);
    assert_eq!(seen["places"]["queue"]["enableReadyCheck"], false);
}
