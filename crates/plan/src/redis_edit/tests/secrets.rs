//! Tests of the paths by which shared files name the Secrets of servers.

use super::*;

const OF_CONNECTION: &str = "/etc/cabloy/secrets/default/password";
const OF_A: &str = "/etc/cabloy/former-secrets/of-a/password";
const OF_B: &str = "/etc/cabloy/former-secrets/of-b/password";

fn login(host: &str, secret: &str) -> Value {
    json!({ "host": host, "passwordSecretRef": { "name": secret, "key": "password" } })
}

impl World {
    /// Returns the files of the masters, oldest set first.
    fn files_of_masters(&self) -> Vec<String> {
        let sets = &self.observed.agent_file.as_ref().unwrap().election.sets;
        sets.iter()
            .flat_map(|set| &set.masters)
            .flat_map(RedisClient::files)
            .collect()
    }
}

#[test]
fn each_server_of_an_edit_is_listed_with_the_name_of_its_own_secret() {
    let mut world = World::running(&json!({ "redis": login("a", "of-a") }));
    assert_eq!(world.files_of_masters(), [OF_CONNECTION]);

    world.edit_field("/redis", login("b", "of-b"));
    assert_eq!(world.files_of_masters(), [OF_A, OF_B]);
    let jobs = &world.observed.agent_file.as_ref().unwrap().moves[0];
    assert_eq!([jobs.from.files(), jobs.to.files()].concat(), [OF_A, OF_B]);

    world.roll();
    world.reconcile();
    assert_eq!(world.files_of_masters(), [OF_A, OF_CONNECTION]);
}

#[test]
fn the_path_of_the_connection_stays_for_earlier_agents_if_no_pod_can_mistake_it() {
    for (edited, expected) in [(login("b", "of-a"), 2), (login("a", "of-b"), 1)] {
        let mut world = World::running(&json!({ "redis": login("a", "of-a") }));
        world.edit_field("/redis", edited);
        assert_eq!(world.files_of_masters(), vec![OF_CONNECTION; expected]);
    }
}

#[test]
fn new_pods_get_the_secret_of_a_former_master_also_without_a_switchover_or_jobs() {
    let app = json!({ "name": "shop", "framework": "generic" });
    let mut world = World::running(&json!({ "app": app, "redis": login("a", "of-a") }));
    world.edit_field("/redis", login("b", "of-b"));
    assert_eq!(world.planned.open, []);
    let live = world.observed.workloads.values().flatten().next().unwrap();
    let boot = &world.observed.config_maps[live.boot().unwrap()];
    let fields = crate::InjectedFields::read(boot).unwrap();
    let mounted: Vec<_> = crate::build::files::old_secrets::mounted_files(&fields).collect();
    assert_eq!(mounted, ["of-a/password"]);
}
