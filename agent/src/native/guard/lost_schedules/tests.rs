use std::assert_matches;

use proptest::prelude::*;
use serde_json::json;

use super::*;
use crate::bullmq::schedule::{JobTemplate, ScheduleJob};

const QUEUE: &str = "-||a-base||schedule";

/// Simulates the queue that the app's pods use.
#[derive(Clone, Debug, Default)]
struct Queues {
    /// Whether the rules of Vona apply: a new version of a schedule replaces the old one, and pods delete schedules by
    /// name. Otherwise, the rules of `CabloyJS` 4 apply.
    vona: bool,
    now: i64,
    schedules: BTreeMap<String, i64>,
    added: Vec<Added>,
}

fn key(name: &str, every: i64) -> String {
    format!(".shop.{name}::::{every}")
}

fn found(key: &str, count: u64, vona: bool) -> ScheduleJob {
    let options = json!({"repeat": {"every": 1_000, "count": count}})
        .as_object()
        .unwrap()
        .clone();
    let id_prefix = if vona {
        format!("repeat:{}:", name_of(key))
    } else {
        format!("repeat:{}:", key.replace(':', "_"))
    };
    let template = JobTemplate::new(&id_prefix, name_of(key), "{}", options);
    ScheduleJob {
        key: key.into(),
        template,
        count,
    }
}

impl Queues {
    fn add(&mut self, key: &str, count: u64) {
        self.now += 1;
        let tick = self.now + 1_000;
        if self.vona {
            self.schedules
                .retain(|other, _| name_of(other) != name_of(key));
        }
        let before = self.schedules.insert(key.to_owned(), tick);
        // Adding an existing schedule creates no second job.
        if before.is_none() || count > 1 {
            let found = found(key, count, self.vona);
            let id = format!("{}{tick}", found.template.id_prefix);
            self.added.push(Added {
                at: self.now,
                id,
                found: Some(found),
            });
        }
    }

    /// Simulates a pod that takes a tick of `key`. `code` contains the schedules of its code.
    fn tick(&mut self, key: &str, code: &BTreeSet<String>) {
        if self.schedules.contains_key(key) {
            self.add(key, 2);
            let wanted =
                |other: &String| other == key || self.vona && name_of(other) == name_of(key);
            if !code.iter().any(wanted) {
                self.schedules.remove(key);
            }
        }
    }
}

/// Simulates pods, the app's queue, and a leader that guards it.
#[derive(Debug, Default)]
struct World {
    queues: Queues,
    state: GuardState,
    revisions: Revisions,
    code: BTreeMap<String, BTreeSet<String>>,
    /// End of the last pod of each revision.
    ended: BTreeMap<String, i64>,
    since: BTreeMap<String, i64>,
    /// Revisions whose preload protects the schedules.
    protected: BTreeSet<String>,
    /// Time up to which the leader has read added jobs.
    read: i64,
}

impl World {
    fn new(code: &[(&str, &[&str])]) -> Self {
        let code = code.iter().map(|(hash, keys)| {
            (
                (*hash).to_owned(),
                keys.iter().map(|key| (*key).to_owned()).collect(),
            )
        });
        Self {
            code: code.collect(),
            ..Self::default()
        }
    }

    /// Starts a pod of a new revision.
    fn roll(&mut self, hash: &str) {
        self.revisions.newest = BTreeSet::from([hash.to_owned()]);
        self.revisions.all.insert(hash.to_owned());
        self.start(hash, true);
    }

    fn start(&mut self, hash: &str, loads: bool) {
        self.queues.now += 1;
        self.ended.insert(hash.to_owned(), i64::MAX);
        self.since.entry(hash.to_owned()).or_insert(self.queues.now);
        if loads {
            for key in self.code[hash].clone() {
                self.queues.add(&key, 1);
            }
        }
    }

    fn end(&mut self, hash: &str) {
        self.ended.insert(hash.to_owned(), self.queues.now);
    }

    fn tick(&mut self, key: &str, hash: &str) {
        let code = self.code[hash].clone();
        self.queues.tick(key, &code);
    }

    /// Lets the leader poll twice. Returns the restored schedules.
    fn poll_twice(&mut self) -> Vec<String> {
        let first = self.poll();
        first.into_iter().chain(self.poll()).collect()
    }

    fn poll(&mut self) -> Vec<String> {
        self.queues.now += 1;
        let now = self.queues.now;
        let last_heartbeats = self
            .ended
            .iter()
            .map(|(hash, at)| (hash.clone(), now.min(*at)))
            .collect();
        let schedules = self.queues.schedules.clone();
        let vona = self.queues.vona;
        let unknown = schedules
            .keys()
            .filter(|key| !self.state.has_template(QUEUE, key))
            .map(|key| found(key, 7, vona))
            .collect();
        let read_since = self.state.rolling_since(&self.revisions);
        let added = if let Some(since) = read_since {
            let from = since.max(self.read);
            self.read = now;
            self.queues
                .added
                .iter()
                .filter(|added| added.at >= from)
                .cloned()
                .collect()
        } else {
            self.read = 0;
            Vec::new()
        };
        let seen = QueueSnapshot {
            schedules,
            found: unknown,
            added,
        };
        let queues = BTreeMap::from([(QUEUE.to_owned(), seen)]);
        let seen = Snapshot {
            now,
            last_heartbeats,
            first_heartbeats: self.since.clone(),
            protected: self.protected.clone(),
            queues,
            is_complete: true,
            read_since,
        };
        let missing: Vec<_> = self
            .state
            .observe(&seen, &self.revisions)
            .into_iter()
            .map(|missing| missing.key)
            .collect();
        for key in &missing {
            self.queues.add(key, 2);
        }
        missing
    }

    fn settle(&mut self) {
        self.queues.now += 2 * POD_TIMEOUT_MS;
        self.poll_twice();
        self.poll_twice();
    }

    fn existing(&self) -> Vec<&str> {
        self.queues.schedules.keys().map(String::as_str).collect()
    }
}

/// Revision `a` runs schedule `s` every 2 s. Revision `b` declares it every 3 s.
fn changed() -> (World, String, String) {
    let old = key("s", 2_000);
    let new = key("s", 3_000);
    let mut world = World::new(&[("a", &[&old]), ("b", &[&new])]);
    world.roll("a");
    world.poll_twice();
    world.settle();
    (world, old, new)
}

#[test]
fn schedules_deleted_by_old_pods_are_restored() {
    let (mut world, old, new) = changed();
    world.roll("b");
    // Between two polls, the old pod takes the first tick of the new schedule.
    world.tick(&new, "a");
    world.tick(&old, "b");
    assert_matches!(world.existing()[..], []);
    assert_eq!(world.poll_twice(), std::slice::from_ref(&new));
    assert_eq!(world.poll_twice(), [""; 0]);
    world.tick(&new, "a");
    assert_eq!(
        world.poll_twice(),
        std::slice::from_ref(&new),
        "as often as it takes"
    );
    world.end("a");
    world.tick(&new, "a");
    world.settle();
    assert_eq!(world.existing(), [new]);
    assert_eq!(world.state.revisions["b"], RevisionPhase::Settled);
}

#[test]
fn schedules_retired_by_new_code_are_not_restored() {
    let kept = key("kept", 1);
    let gone = key("gone", 1);
    let mut world = World::new(&[("a", &[&kept, &gone]), ("b", &[&kept])]);
    world.roll("a");
    world.settle();
    world.roll("b");
    world.poll_twice();
    world.tick(&gone, "b");
    assert_eq!(world.poll_twice(), [""; 0]);
    world.tick(&kept, "a");
    world.end("a");
    world.settle();
    assert_eq!(world.existing(), [kept]);
}

#[test]
fn an_old_pod_that_starts_again_brings_nothing_back() {
    let (mut world, old, new) = changed();
    world.roll("b");
    world.tick(&old, "b");
    world.poll_twice();
    world.start("a", true);
    assert!(world.existing().contains(&&*old));
    world.poll_twice();
    world.tick(&old, "b");
    world.tick(&new, "a");
    assert_eq!(world.poll_twice(), std::slice::from_ref(&new));
    world.end("a");
    world.settle();
    assert_eq!(world.existing(), [new]);
}

#[test]
fn new_schedules_overwritten_by_old_pods_are_restored() {
    let (mut world, old, new) = changed();
    world.queues.vona = true;
    world.roll("b");
    assert_eq!(world.existing(), std::slice::from_ref(&new));
    world.poll_twice();
    world.start("a", true);
    assert_eq!(world.existing(), std::slice::from_ref(&old));
    assert_eq!(world.poll_twice(), std::slice::from_ref(&new));
    world.tick(&new, "a");
    world.end("a");
    world.settle();
    assert_eq!(world.existing(), [new]);
}

#[test]
fn a_rollback_restores_the_old_schedules() {
    let (mut world, old, new) = changed();
    world.roll("b");
    world.poll_twice();
    world.tick(&old, "b");
    world.poll_twice();
    // After a rollback, the pods of the first revision have never ended, and add nothing.
    world.revisions.newest = BTreeSet::from(["a".to_owned()]);
    world.end("b");
    assert_eq!(world.poll_twice(), std::slice::from_ref(&old));
    world.tick(&new, "a");
    world.tick(&old, "b");
    assert_eq!(world.poll_twice(), std::slice::from_ref(&old));
    world.settle();
    assert_eq!(world.existing(), [old]);
}

#[test]
fn when_all_pods_are_of_one_revision_nothing_is_restored() {
    let (mut world, old, _) = changed();
    world.queues.schedules.clear();
    assert_eq!(world.poll_twice(), [""; 0]);
    // Somebody deletes the schedule by hand. Then the next revision starts.
    world.roll("b");
    world.poll_twice();
    assert!(!world.existing().contains(&&*old));
}

#[test]
fn a_leader_that_comes_in_the_middle_knows_as_much() {
    let (mut world, old, new) = changed();
    world.roll("b");
    world.poll_twice();
    world.tick(&new, "a");
    world.tick(&old, "b");
    let queues = serde_json::to_string(&world.state.queues[QUEUE]).unwrap();
    let queue: QueueState = serde_json::from_str(&queues).unwrap();
    world.state.queues.insert(QUEUE.into(), queue);
    world.read = 0;
    assert_eq!(world.poll_twice(), [new]);
}

#[test]
fn pods_of_unknown_revisions_are_ignored() {
    let (mut world, old, new) = changed();
    // The pod starts before the configuration describes its revision.
    world.start("b", true);
    world.tick(&new, "a");
    world.tick(&old, "b");
    assert_eq!(world.poll_twice(), [""; 0]);
    world.revisions = Revisions {
        newest: BTreeSet::from(["b".into()]),
        all: BTreeSet::from(["a".into(), "b".into()]),
        taken_over: BTreeSet::new(),
    };
    // The leader now reads what was added since the pod started.
    assert_eq!(world.poll_twice(), [new]);
}

#[test]
fn declarations_are_deleted_with_their_revision() {
    let (mut world, _, new) = changed();
    world.roll("b");
    world.end("a");
    world.settle();
    world.tick(&key("s", 2_000), "b");
    world.revisions.all.remove("a");
    world.poll_twice();
    let queue = &world.state.queues[QUEUE];
    assert_eq!(queue.declared.keys().collect::<Vec<_>>(), ["b"]);
    assert_eq!(queue.templates.keys().collect::<Vec<_>>(), [&new]);
}

/// Event in a rollout from `a` to `b`.
#[derive(Clone, Copy, Debug)]
enum Step {
    PollTwice,
    Poll,
    Start,
    RestartOld,
    Tick(usize, bool),
    NewLeader,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        2 => Just(Step::PollTwice),
        2 => Just(Step::Poll),
        1 => Just(Step::Start),
        1 => Just(Step::RestartOld),
        8 => (0_usize..6, any::<bool>()).prop_map(|(which, old)| Step::Tick(which, old)),
        1 => Just(Step::NewLeader),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    /// After any sequence of events, only the schedules of the new code remain.
    #[test]
    fn in_the_end_there_is_what_the_new_code_has(
        old in proptest::collection::btree_set(0_i64..6, 0..5),
        new in proptest::collection::btree_set(0_i64..6, 0..5),
        steps in proptest::collection::vec(step(), 0..40),
        vona in any::<bool>(),
    ) {
        // There are two versions of each of three schedules. The code contains at most one version of each.
        let code = |numbers: &BTreeSet<i64>| -> BTreeSet<String> {
            let by_name: BTreeMap<i64, i64> = numbers.iter().map(|number| (number / 2, *number)).collect();
            by_name.into_iter().map(|(name, version)| key(&format!("s{name}"), version)).collect()
        };
        let all: Vec<String> = (0..6).map(|number| key(&format!("s{}", number / 2), number)).collect();
        let old = code(&old);
        let new = code(&new);
        let mut world = World { code: BTreeMap::from([("a".into(), old), ("b".into(), new.clone())]), ..World::default() };
        world.queues.vona = vona;
        world.roll("a");
        world.poll_twice();
        world.settle();
        world.roll("b");
        for step in steps {
            match step {
                Step::PollTwice => _ = world.poll_twice(),
                Step::Poll => _ = world.poll(),
                Step::Start => world.start("b", true),
                Step::RestartOld => {
                    // The leader polls before an old pod restarts.
                    world.poll_twice();
                    world.start("a", true);
                }
                Step::Tick(which, old) => world.tick(&all[which], if old { "a" } else { "b" }),
                Step::NewLeader => {
                    let state = serde_json::to_string(&world.state.queues).unwrap();
                    world.state.queues = serde_json::from_str(&state).unwrap();
                    world.read = 0;
                }
            }
        }
        world.end("a");
        world.settle();
        // Each outdated schedule is deleted at its next tick, and is not restored.
        for key in &all {
            world.tick(key, "b");
        }
        prop_assert_eq!(world.poll_twice(), Vec::<String>::new());
        prop_assert_eq!(world.existing().into_iter().map(str::to_owned).collect::<BTreeSet<_>>(), new);
    }
}

#[test]
fn an_undo_restores_nothing_if_each_preload_protects_the_schedules() {
    let [old, new] = [key("old", 1_000), key("new", 1_000)];
    for (protected, expected) in [
        (vec!["a", "b"], vec![]),
        (vec!["a"], vec![old.clone()]),
        (vec!["b"], vec![old.clone()]),
    ] {
        let mut world = World::new(&[("a", &[&old]), ("b", &[&new])]);
        world.protected = protected.into_iter().map(str::to_owned).collect();
        world.roll("a");
        world.poll_twice();
        world.roll("b");
        world.tick(&old, "b");
        assert_eq!(world.poll_twice(), [""; 0]);

        world.revisions.newest = BTreeSet::from(["a".to_owned()]);
        assert_eq!(world.poll_twice(), expected);
    }
}
