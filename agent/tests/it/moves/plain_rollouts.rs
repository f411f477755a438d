//! Copies of keys in place of a switchover: a return to a server, other data under the prefix, and a lost old server.

use super::*;

fn sessions() -> Value {
    json!({"keys": {"patterns": ["sess:*"]}})
}

fn set(server: &Redis, user: &str, value: &str) {
    let () = server.run(&["SET", &format!("sess:{user}"), value]);
}

fn get(server: &Redis, user: &str) -> Option<String> {
    server.run(&["GET", &format!("sess:{user}")])
}

impl World {
    /// Returns an agent that has copied the sessions of these users to the new server.
    async fn leave_with(&self, users: &[&str]) -> Agent {
        for user in users {
            set(&self.old, user, "first");
        }
        self.edit(false);
        let agent = self.stage.agent("a").start();
        self.done(&agent).await;
        agent
    }

    fn revert(&self, rolling: bool) {
        let [to, from] = [&self.old, &self.new].map(|server| client(server.addr().port()));
        let role_move = json!({"id": 8, "role": "own", "data": self.data, "from": from, "to": to, "rolling": rolling});
        self.stage
            .files
            .edit(|file| file["moves"] = json!([role_move]));
    }

    async fn finish_revert(&self, agent: &Agent) {
        self.revert(false);
        reported(agent, |progress| progress.id == 8 && progress.done).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_return_replaces_and_deletes_outdated_keys_and_keeps_those_of_new_pods() {
    for framework in ["generic", "vona"] {
        let world = World::new(framework, sessions());
        let World { old, new, .. } = &world;
        set(old, "big", &"x".repeat(300_000));
        let agent = world.leave_with(&["ann", "bob", "eve", "joe"]).await;
        let _: u8 = new.run(&["DEL", "sess:ann", "sess:big"]);
        set(new, "bob", "second");
        // The old server has lost a key that the app still needs.
        let _: u8 = old.run(&["DEL", "sess:joe"]);

        world.revert(true);
        wait::until("the sign-out", SOON, async || get(old, "ann").is_none()).await;
        set(old, "kim", "of a new pod");
        set(old, "eve", "of a new pod");
        world.finish_revert(&agent).await;
        let sessions = ["big", "bob", "eve", "joe", "kim"].map(|user| get(old, user));
        assert_eq!(
            sessions.map(Option::unwrap_or_default),
            ["", "second", "of a new pod", "first", "of a new pod"],
            "{framework}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_return_deletes_nothing_if_the_present_server_has_lost_its_data() {
    let world = World::new("vona", sessions());
    let agent = world.leave_with(&["ann"]).await;
    world.new.flush();
    world.finish_revert(&agent).await;
    assert!(get(&world.old, "ann").is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revert_keeps_the_keys_of_a_generic_app_that_has_ignored_the_edit() {
    let world = World::new("generic", sessions());
    let agent = world.leave_with(&["ann"]).await;
    set(&world.old, "ann", "second");
    set(&world.old, "bob", "first");
    world.finish_revert(&agent).await;
    let sessions = ["ann", "bob"].map(|user| get(&world.old, user));
    assert_eq!(sessions.map(Option::unwrap_or_default), ["second", "first"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_under_the_prefix_of_a_role_are_not_copied_with_its_keys() {
    let world = World::new("generic", sessions());
    set(&world.old, "ann", "first");
    set(&world.old, "bull:mail:id", "1");
    world.edit(false);
    let files = &world.stage.files;
    files.edit(|file| file["moves"][0]["otherPrefixes"] = json!(["sess:bull:", "s"]));
    let agent = world.stage.agent("a").start();
    assert_eq!(world.done(&agent).await.moved, 1);
    assert_eq!(get(&world.new, "bull:mail:id"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_failure_of_the_old_server_gives_the_copy_an_end() {
    let world = World::new("generic", sessions());
    let lost_at = |progress: RoleMoveProgress| progress.details.unwrap().old_server_lost_at;
    set(&world.old, "ann", "first");
    let () = world.new.run(&["CONFIG", "SET", "maxmemory", "1"]);
    world.edit(true);
    let agent = world.stage.agent("a").start();
    assert_eq!(lost_at(refused(&agent, "it is full").await), None);

    world.old.kill();
    let () = world.new.run(&["CONFIG", "SET", "maxmemory", "0"]);
    assert!(lost_at(refused(&agent, "no connection").await).is_some());
}
