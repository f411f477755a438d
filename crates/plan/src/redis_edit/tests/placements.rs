//! The table that says where each client has its data.

use super::*;
use crate::redis_edit::placement::{DataAt, Placement, UsedServer};

impl World {
    fn placement(&self, client: &str) -> Placement {
        let placements = Placements::derive(&sound(&self.spec), &self.observed);
        let row = placements.rows().find(|(name, _)| *name == client);
        row.unwrap().1.clone()
    }
}

fn servers(used: &[UsedServer]) -> Vec<String> {
    used.iter().map(|used| used.client.server()).collect()
}

#[test]
fn after_an_edit_a_row_has_the_server_of_the_pods_and_that_of_the_resource() {
    let mut world = World::new("a");
    world.edit("b");

    let auth = world.placement("auth");
    assert_eq!(auth.data, DataAt::NamedServers);
    assert_eq!(auth.wanted.location.server, "b:6379/0");
    assert_eq!(servers(&auth.used), ["a:6379/0"]);
    assert!(auth.keys.unwrap().is_copied);

    let queue = world.placement("queue");
    assert!(queue.switched.is_none() && queue.keys.is_none());
    let jobs = queue.jobs_or_messages.unwrap();
    assert_eq!(servers(&jobs.sources), ["a:6379/0"]);
    assert_eq!(jobs.to.server(), "b:6379/0");
}

#[test]
fn the_unlisted_caches_of_cabloyjs_4_come_from_the_server_of_the_default_role() {
    let mut world = World::new("a");
    world.edit("b");
    let keys = world.placement("default").keys.unwrap();
    assert!(keys.is_emptied && !keys.is_copied);
    assert_eq!(servers(&keys.sources), ["a:6379/0"]);
}
