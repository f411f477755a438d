//! Property tests with changing leaders: no tick is repeated or lost, and runs overlap only if the schedule allows it.

use std::collections::BTreeSet;

use cabloy_model::enums::{CatchUpPolicy, OnTimeout};
use cabloy_model::files::agent_config::CatchUp;
use cabloy_model::request::{Backfill, Trigger};
use cabloy_model::retry::Retry;
use cabloy_redlock::record::{Data, RunResult};
use proptest::prelude::*;
use serde_json::json;

use super::tests::every;
use super::tests::time_out;
use super::*;
use crate::record_id::RecordId;

use crate::runs::{Attempt, Outcome, OutcomeKind};

const OVERLAPS: &[Overlap] = &[
    Overlap::Skip,
    Overlap::BufferOne,
    Overlap::BufferAll,
    Overlap::CancelOther,
    Overlap::AllowAll,
];

const TIMEOUT: i64 = 1_500;

/// A random event.
#[derive(Clone, Debug)]
enum Step {
    Wait(i64),
    /// Ends the oldest running attempt, or the latest one.
    End {
        last: bool,
        kind: OutcomeKind,
    },
    /// Edits the schedule.
    Edit(Overlap),
    /// Replaces the leader.
    Crash {
        /// Time until the next leader takes over.
        after: i64,
        /// What is lost with the leader.
        lost: Lost,
        /// Whether a master returns with all old records, but without results.
        stale_records: bool,
    },
}

/// What is lost with a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lost {
    Nothing,
    /// Claims that were about to be sent. The state is saved.
    Claims,
    /// The state. The due ticks are already claimed and called.
    Memory,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let kind = prop_oneof![4 => Just(OutcomeKind::Done), 2 => Just(OutcomeKind::Failed), 1 => Just(OutcomeKind::NotStarted)];
    let lost =
        prop_oneof![8 => Just(Lost::Nothing), 4 => Just(Lost::Claims), 1 => Just(Lost::Memory)];
    let overlap = prop::sample::select(OVERLAPS);
    let step = prop_oneof![
        8 => (1_i64..2_500).prop_map(Step::Wait),
        1 => (5_000_i64..40_000).prop_map(Step::Wait),
        8 => (any::<bool>(), kind).prop_map(|(last, kind)| Step::End { last, kind }),
        2 => (0_i64..2_500, lost, any::<bool>()).prop_map(|(after, lost, stale_records)| Step::Crash { after, lost, stale_records }),
    ];
    // Edits are rare, because after one, runs may overlap that normally must not.
    let edited = prop_oneof![12 => step.clone(), 1 => overlap.prop_map(Step::Edit)];
    prop_oneof![3 => prop::collection::vec(step, 1..120), 1 => prop::collection::vec(edited, 1..120)]
}

fn schedules() -> impl Strategy<Value = Schedule> {
    let policy = prop::sample::select(vec![
        CatchUpPolicy::None,
        CatchUpPolicy::Latest,
        CatchUpPolicy::All,
    ]);
    (
        prop::sample::select(OVERLAPS),
        policy,
        prop::sample::select(vec![15_000, 60_000]),
        any::<bool>(),
        any::<bool>(),
    )
        .prop_map(|(overlap, policy, window_ms, retried, asked)| Schedule {
            overlap,
            catch_up: CatchUp { window_ms, policy },
            timeout_ms: TIMEOUT.unsigned_abs(),
            on_timeout: if retried {
                OnTimeout::Retry
            } else {
                OnTimeout::Fail
            },
            retry: Retry {
                limit: u32::from(retried),
                initial_delay_ms: 700,
                factor: 1.0,
                max_delay_ms: 700,
            },
            triggers: if asked {
                vec![Trigger {
                    accepted_at: None,
                    id: "x".into(),
                }]
            } else {
                vec![]
            },
            backfills: if asked {
                vec![Backfill {
                    accepted_at: None,
                    id: "b".into(),
                    from: at(-3_000),
                    to: at(0),
                }]
            } else {
                vec![]
            },
            ..every(1_000)
        })
}

/// A leader, the ledger and the app.
struct World {
    schedule: Schedule,
    now: i64,
    active: ActiveSchedule,
    state: ScheduleState,
    records: BTreeMap<RunKey, Record>,
    stale_records: BTreeMap<RunKey, Record>,
    /// Runs that the app is executing, with their deadlines.
    running: BTreeMap<RunKey, i64>,
    claimed: BTreeSet<(RunKey, u32)>,
    edited: bool,
    /// Whether a leader lost counts that it had not saved.
    counts_lost: bool,
}

impl World {
    fn new(schedule: Schedule) -> Self {
        let now = 500;
        let mut active = ActiveSchedule::new(schedule.clone(), None, BTreeMap::new(), at(now))
            .unwrap()
            .0;
        let state = active.take_unsaved().unwrap().clone();
        let records = BTreeMap::new();
        let stale_records = BTreeMap::new();
        let running = BTreeMap::new();
        Self {
            schedule,
            now,
            active,
            state,
            records,
            stale_records,
            running,
            claimed: BTreeSet::new(),
            edited: false,
            counts_lost: false,
        }
    }

    /// Executes the actions of the schedule until there are no more.
    fn drive(&mut self) {
        loop {
            time_out(&mut self.active, at(self.now));
            let actions = self.active.step(at(self.now));
            self.save();
            if actions.is_empty() {
                break;
            }
            self.carry_out(actions);
        }
        let wake = self.active.wake();
        assert!(
            wake.is_none_or(|wake| wake > at(self.now)),
            "it would not sleep: {wake:?}"
        );
    }

    fn carry_out(&mut self, actions: Vec<Action>) {
        self.running.retain(|_, deadline| *deadline > self.now);
        for action in actions {
            match action {
                Action::Claim { run_key, attempt } => self.claim(run_key, attempt),
                Action::Cancel(id) => {
                    let (_, run_key) = RecordId::parse_run(&id).unwrap();
                    self.end(&run_key, OutcomeKind::Cancelled);
                }
                _ => {}
            }
        }
    }

    fn claim(&mut self, run_key: RunKey, number: u32) {
        let deadline = self.now + TIMEOUT;
        assert!(
            self.claimed.insert((run_key.clone(), number)),
            "{run_key:?} #{number} is claimed twice"
        );
        assert!(
            !self.running.contains_key(&run_key),
            "two attempts of {run_key:?} run together"
        );
        let serial =
            !self.edited && self.schedule.overlap != Overlap::AllowAll && run_key.tick().is_some();
        let others: Vec<_> = self
            .running
            .keys()
            .filter(|key| key.tick().is_some())
            .collect();
        assert!(
            !serial || others.is_empty(),
            "{run_key:?} runs beside {others:?}"
        );
        let nonce = format!("{}#{number}", run_key.name());
        let run = self.active.run_mut(&run_key.record_id("a")).unwrap();
        run.mark_claiming(Attempt {
            number,
            nonce: nonce.clone(),
            deadline: at(deadline),
        });
        run.start_local();
        let data = Data::new(&ClaimData {
            at: at(self.now),
            deadline: at(deadline),
            pod: "p".into(),
            uid: "u".into(),
            ..ClaimData::default()
        });
        let before = self
            .records
            .get(&run_key)
            .map_or_default(|record| record.results.clone());
        let id = run_key.record_id("a");
        let record = Record {
            id,
            attempt: number,
            token: 1,
            seq: 1,
            nonce,
            data,
            results: before,
        };
        self.stale_records.insert(
            run_key.clone(),
            Record {
                results: vec![],
                ..record.clone()
            },
        );
        self.records.insert(run_key.clone(), record);
        self.running.insert(run_key, deadline);
    }

    fn end(&mut self, run_key: &RunKey, kind: OutcomeKind) {
        self.running.remove(run_key);
        let outcome = Outcome {
            kind,
            reason: "R".into(),
            message: "".into(),
            retry_after_ms: None,
            at: at(self.now),
            output: None,
            log: None,
        };
        let Some(record) = self.records.get_mut(run_key) else {
            return;
        };
        let nonce = record.nonce.clone();
        record.results.push(RunResult {
            nonce: nonce.clone(),
            done: outcome.is_final(),
            data: json!(outcome).into(),
        });
        if let Some(run) = self.active.run_mut(&record.id) {
            if run.runs_elsewhere() {
                run.read(record);
            } else {
                run.finish_attempt(&nonce, outcome);
            }
        }
    }

    /// Saves the state if necessary, and deletes the records of finished runs.
    fn save(&mut self) {
        if let Some(state) = self.active.take_unsaved() {
            self.state = serde_json::from_value(json!(state)).unwrap();
            self.records
                .retain(|run_key, _| !self.state.is_finished(run_key));
        }
    }

    fn take(&mut self, step: &Step) {
        match step {
            Step::Wait(ms) => self.now += ms,
            Step::Edit(overlap) => {
                self.schedule.overlap = *overlap;
                self.edited = true;
                self.active
                    .update(self.schedule.clone(), at(self.now))
                    .unwrap();
            }
            Step::End { last, kind } => {
                self.running.retain(|_, deadline| *deadline > self.now);
                let mut running = self.running.keys();
                let run_key = if *last {
                    running.next_back()
                } else {
                    running.next()
                };
                if let Some(run_key) = run_key.cloned() {
                    self.end(&run_key, *kind);
                }
            }
            Step::Crash {
                after,
                lost,
                stale_records,
            } => {
                self.now += after;
                match lost {
                    Lost::Nothing => {}
                    Lost::Claims => {
                        self.active.step(at(self.now));
                        self.save();
                    }
                    Lost::Memory => {
                        let actions = self.active.step(at(self.now));
                        self.carry_out(actions);
                        self.counts_lost = true;
                    }
                }
                if *stale_records {
                    for (run_key, stale) in self.stale_records.clone() {
                        self.records.entry(run_key).or_insert(stale);
                    }
                }
                let state = Some(self.state.clone());
                let (active, actions) = ActiveSchedule::new(
                    self.schedule.clone(),
                    state,
                    self.records.clone(),
                    at(self.now),
                )
                .unwrap();
                self.active = active;
                for action in actions {
                    let Action::DeleteRecord(id) = action else {
                        panic!("{action:?}")
                    };
                    self.records.retain(|_, record| record.id != id);
                }
            }
        }
        self.drive();
    }
}

fn at(ms: i64) -> Timestamp {
    Timestamp::from_millisecond(ms).unwrap()
}

proptest! {
    // These cases are slow without optimization. `make e2e-unit` runs four times as many.
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Each tick is run, skipped or missed exactly once. No attempt is claimed twice, or while another one may still
    /// run. Ticks overlap only if the schedule allows it. Each manual run happens once.
    #[test]
    fn no_tick_is_doubled_or_lost(schedule in schedules(), steps in steps()) {
        let mut world = World::new(schedule);
        for step in &steps {
            world.take(step);
        }
        // All runs end, and no tick is waiting.
        for _ in 0..10_000 {
            if world.active.runs().next().is_none() {
                break;
            }
            let running: Vec<_> = world.running.keys().cloned().collect();
            for run_key in &running {
                world.end(run_key, OutcomeKind::Done);
            }
            if running.is_empty() {
                let wake = world.active.wake().unwrap();
                world.now = world.now.max(wake.as_millisecond());
            }
            world.drive();
        }
        let status = world.active.status();
        prop_assert!(status.runs.is_empty() && status.waiting == 0);
        let ticks = u64::try_from(world.now / 1_000).unwrap();
        let asked = world.schedule.triggers.len() + 3 * world.schedule.backfills.len();
        let counted = status.done + status.failed + status.cancelled + status.skipped + status.missed;
        let all = ticks + asked as u64;
        prop_assert!(counted == all || world.counts_lost && counted < all, "{counted} of {all}: {status:?}");
        let ran = |by_hand: fn(&RunKey) -> bool| world.claimed.iter().filter(|claim| claim.1 == 1 && by_hand(&claim.0)).count();
        prop_assert_eq!(ran(|key| key.tick().is_none()), asked, "what was asked for is run");
    }
}
