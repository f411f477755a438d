//! When a problem that concerns no schedule raises an alert.

use super::*;

impl World {
    fn has_problem(&mut self, reason: &str, path: &str) {
        let problems = json!([{"reason": reason, "path": path, "message": "m"}]);
        self.status.problems = serde_json::from_value(problems).unwrap();
    }
}

#[test]
fn an_urgent_problem_is_reported_at_once_and_again_if_it_did_not_fit_into_the_message() {
    let mut world = World::new(0);
    world.has_problem("JobsFailing", "mail");
    let before = world.log.clone();
    let items = world.items(5);
    assert!(world.log.differs_from(&before));
    world.log.requeue(&items, &before);
    assert_eq!(world.lines(10), ["Warning JobsFailing mail"]);

    let before = world.log.clone();
    assert_eq!(world.items(15), []);
    assert!(!world.log.differs_from(&before), "only the time is new");
}

#[test]
fn each_job_that_keeps_stalling_raises_one_alert() {
    let mut world = World::new(0);
    world.has_problem("JobStalling", "mail");
    for (second, id, stalls, others, alerts) in [
        (0, "1", 2, 1, 1),
        (60, "2", 3, 1, 0),
        (120, "2", 4, 0, 1),
        (180, "2", 5, 0, 0),
        (240, "7", 2, 0, 1),
    ] {
        let jobs = json!({"mail": {"id": id, "stalls": stalls, "others": others}});
        world.status.stalling_jobs = serde_json::from_value(jobs).unwrap();
        assert_eq!(world.items(second).len(), alerts, "{second}");
    }
}

#[test]
fn a_problem_of_a_schedule_or_a_migration_raises_no_second_alert() {
    for (reason, path, alerts) in [
        ("TickFailed", "schedules.s0", 0),
        ("JobsFailing", "startups.migrate", 0),
        ("JobsFailing", "startups.warm", 1),
    ] {
        let mut world = World::new(0);
        world.has_problem(reason, path);
        assert_eq!(
            world.items(0).len() + world.items(300).len(),
            alerts,
            "{path}"
        );
    }
}

#[test]
fn the_five_minutes_of_a_problem_start_again_when_it_returns_unless_it_is_a_crash_loop() {
    for (reason, returns, alert) in [
        ("RedisFull", 20, 320),
        ("RolloutFailed", 130, 430),
        ("RolloutFailed", 129, 305),
    ] {
        let mut world = World::new(0);
        world.has_problem(reason, "web");
        world.items(5);
        world.status.problems.clear();
        world.items(10);
        world.has_problem(reason, "web");
        let first = (returns..500).find(|second| !world.items(*second).is_empty());
        assert_eq!(first, Some(alert), "{reason} {returns}");
    }
}

#[test]
fn a_clock_that_is_set_back_delays_an_alert_by_no_more_than_five_minutes() {
    let mut world = World::new(0);
    world.has_problem("RedisFull", "web");
    let alerts = [DAY, 5, 304, 305].map(|second| world.items(second).len());
    assert_eq!(alerts, [0, 0, 0, 1]);
}
