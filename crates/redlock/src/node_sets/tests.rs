//! Tests of agents that move the ledger between simulated nodes. Messages take a millisecond, and none is lost.

mod moves;
#[cfg(feature = "controls")]
mod removed_rules;

use std::time::Duration;

use serde_json::json;

use super::*;
use crate::core::OpId;
use crate::core::Timer;
use crate::message::Request;
use crate::model::{ModelNode, NodeState};
use crate::record::{Records, RunResult};
use crate::rule::Rules;
use crate::{ErrorKind, Timing};

const TTL: Duration = Duration::from_secs(10);
const TRIP: Duration = Duration::from_millis(1);

/// Future event of an agent.
enum Due {
    Timer(Timer),
    Event(Box<Event>),
    Inspect,
}

struct Agent {
    sets: NodeSets,
    due: Vec<(Instant, Epoch, Due)>,
    /// The term that the agent was notified of, and its records.
    term: Option<(u64, Records)>,
    reports: Vec<Action>,
}

struct World {
    now: Instant,
    nodes: BTreeMap<Epoch, Vec<ModelNode>>,
    /// Nodes that do not reply.
    down: BTreeSet<(Epoch, usize)>,
    agents: Vec<Agent>,
    last_op: OpId,
    rules: Rules,
}

impl World {
    fn new(agents: usize, sets: &[(Epoch, usize)]) -> Self {
        Self::with_rules(Rules::default(), agents, sets)
    }

    fn with_rules(rules: Rules, agents: usize, sets: &[(Epoch, usize)]) -> Self {
        let mut world = Self {
            now: Instant::from_nanos(1_000_000_000),
            nodes: BTreeMap::new(),
            down: BTreeSet::new(),
            agents: Vec::new(),
            last_op: 0,
            rules,
        };
        for agent in 0..agents {
            world.add(agent, sets);
        }
        world
    }

    fn list(&mut self, sets: &[(Epoch, usize)]) -> NodeList {
        for (epoch, count) in sets {
            let node = |id| ModelNode::new(&format!("{epoch}.{id}"), Rules::default());
            self.nodes
                .entry(*epoch)
                .or_insert_with(|| (0..*count).map(node).collect());
        }
        NodeList {
            sets: sets.iter().copied().collect(),
            awaits_agents: false,
        }
    }

    fn add(&mut self, name: usize, sets: &[(Epoch, usize)]) {
        let list = self.list(sets);
        let name = format!("a{name}");
        let agent = AgentId {
            pod: name.clone(),
            uid: "u".into(),
            process: name,
        };
        let timing = Timing { ttl: TTL };
        let config = Config {
            agent,
            nodes: 0,
            timing,
            min_token: 0,
            rules: self.rules,
        };
        let mut sets = NodeSets::new(config);
        let actions = sets.set_list(self.now, list.clone());
        let due = vec![(self.now, 0, Due::Inspect)];
        self.agents.push(Agent {
            sets,
            due,
            term: None,
            reports: Vec::new(),
        });
        let id = self.agents.len() - 1;
        self.execute(id, actions);
        self.connect(id, &list);
        self.request(id, Event::SetCandidacy(Candidacy::Candidate));
    }

    fn connect(&mut self, id: usize, list: &NodeList) {
        for (epoch, count) in list.sets.clone() {
            for node in 0..count {
                if !self.down.contains(&(epoch, node)) {
                    let actions = self.agents[id].sets.step(
                        self.now,
                        epoch,
                        Event::NodeConnected {
                            node,
                            durable: false,
                            hides_restarts: false,
                        },
                    );
                    self.execute(id, actions);
                }
            }
        }
    }

    /// Gives the agent a new file.
    fn edit(&mut self, id: usize, sets: &[(Epoch, usize)]) {
        let list = self.list(sets);
        let before: BTreeSet<_> = self.agents[id].sets.list.sets.keys().copied().collect();
        let gone = before
            .iter()
            .copied()
            .filter(|epoch| !list.sets.contains_key(epoch))
            .collect();
        let actions = self.agents[id].sets.close(self.now, &gone);
        self.execute(id, actions);
        self.agents[id]
            .due
            .retain(|(_, epoch, _)| !gone.contains(epoch));
        let actions = self.agents[id].sets.set_list(self.now, list.clone());
        self.execute(id, actions);
        let new = list
            .sets
            .into_iter()
            .filter(|(epoch, _)| !before.contains(epoch))
            .collect();
        self.connect(
            id,
            &NodeList {
                sets: new,
                awaits_agents: false,
            },
        );
    }

    fn edit_all(&mut self, sets: &[(Epoch, usize)]) {
        for id in 0..self.agents.len() {
            self.edit(id, sets);
        }
    }

    fn request(&mut self, id: usize, event: Event) {
        let actions = self.agents[id].sets.request(self.now, event);
        self.execute(id, actions);
    }

    fn execute(&mut self, id: usize, actions: Actions) {
        for (epoch, action) in actions {
            match action {
                Action::Send {
                    call,
                    node,
                    request,
                    timeout,
                } => {
                    let down = self.down.contains(&(epoch, node));
                    let (result, after) = if down {
                        (Err(ErrorKind::Timeout), timeout)
                    } else {
                        (Ok(self.serve(epoch, node, &request)), TRIP)
                    };
                    let due = Due::Event(Event::Reply { call, result }.into());
                    self.agents[id].due.push((self.now + after, epoch, due));
                }
                Action::SetTimer { timer, at, .. } => {
                    let agent = &mut self.agents[id];
                    agent.due.retain(|(_, of, due)| {
                        *of != epoch || !matches!(due, Due::Timer(due_timer) if *due_timer == timer)
                    });
                    agent.due.push((at, epoch, Due::Timer(timer)));
                }
                Action::Notify(ElectionUpdate::Leading { token, records, .. }) => {
                    self.agents[id].term = Some((token, records));
                }
                Action::Notify(ElectionUpdate::Following { .. }) => self.agents[id].term = None,
                Action::Notify(ElectionUpdate::StateLost { .. }) => panic!("a{id} reports a loss"),
                Action::Notify(_) => {}
                action => self.agents[id].reports.push(action),
            }
        }
    }

    fn serve(&mut self, epoch: Epoch, node: usize, request: &Request) -> crate::message::Reply {
        let (reply, messages) = self.nodes.get_mut(&epoch).unwrap()[node].apply(self.now, request);
        for agent in self
            .agents
            .iter_mut()
            .filter(|agent| agent.sets.list.sets.contains_key(&epoch))
        {
            for message in messages.clone() {
                agent.due.push((
                    self.now + TRIP,
                    epoch,
                    Due::Event(Event::Message { node, message }.into()),
                ));
            }
        }
        reply
    }

    /// Runs until `done` returns `true`, for a minute at most.
    fn until(&mut self, what: &str, done: impl Fn(&Self) -> bool) {
        let end = self.now + Duration::from_mins(1);
        while !done(self) {
            let next = self.agents.iter().enumerate().flat_map(|(id, agent)| {
                agent
                    .due
                    .iter()
                    .enumerate()
                    .map(move |(index, (at, _, _))| (*at, id, index))
            });
            let (at, id, index) = next.min().expect("agents wait for something");
            assert!(
                at < end,
                "{what}: {:#?}",
                self.agents
                    .iter()
                    .map(|agent| &agent.sets.transfer)
                    .collect::<Vec<_>>()
            );
            self.now = self.now.max(at);
            let (_, epoch, due) = self.agents[id].due.remove(index);
            let sets = &mut self.agents[id].sets;
            let actions = match due {
                Due::Timer(timer) => sets.step(self.now, epoch, Event::Timer(timer)),
                Due::Event(event) => sets.step(self.now, epoch, *event),
                Due::Inspect => {
                    let again = self.now + Duration::from_secs(1);
                    let actions = sets.inspect_all(self.now);
                    self.agents[id].due.push((again, 0, Due::Inspect));
                    actions
                }
            };
            self.execute(id, actions);
        }
    }

    fn pass(&mut self, time: Duration) {
        let end = self.now + time;
        self.until("time passes", |world| world.now >= end);
    }

    fn leader(&self) -> Option<usize> {
        let leaders: Vec<_> = (0..self.agents.len())
            .filter(|id| self.agents[*id].term.is_some())
            .collect();
        assert!(leaders.len() < 2, "{leaders:?} lead");
        leaders.first().copied()
    }

    /// Waits until an agent leads in this set, and returns its index.
    fn leads_in(&mut self, epoch: Epoch) -> usize {
        let led = |world: &Self| {
            world
                .leader()
                .filter(|id| world.agents[*id].sets.current() == epoch)
        };
        self.until("a leader", |world| led(world).is_some());
        led(self).unwrap()
    }

    fn claim(&mut self, id: usize, run: &str) -> Result<(), PutError> {
        self.last_op += 1;
        let op = self.last_op;
        let token = self.agents[id].term.as_ref().map_or(0, |(token, _)| *token);
        let put = Put {
            id: run.into(),
            attempt: 1,
            nonce: format!("{run}-1"),
            data: json!(null).into(),
        };
        self.request(
            id,
            Event::Put {
                op,
                token,
                puts: vec![put],
            },
        );
        let results = |world: &Self| {
            world.agents[id]
                .reports
                .iter()
                .find_map(|action| match action {
                    Action::ReportPut { op: of, results } if *of == op => Some(results[0].clone()),
                    _ => None,
                })
        };
        self.until("a claim", |world| results(world).is_some());
        results(self).unwrap()
    }

    fn finish(&mut self, id: usize, run: &str) -> OpId {
        self.last_op += 1;
        let result = RunResult {
            nonce: format!("{run}-1"),
            done: true,
            data: json!(null).into(),
        };
        self.request(
            id,
            Event::Finish {
                op: self.last_op,
                id: run.into(),
                result,
            },
        );
        self.last_op
    }

    fn finished(&self, id: usize, op: OpId) -> Option<bool> {
        self.agents[id]
            .reports
            .iter()
            .find_map(|action| match action {
                Action::ReportFinish { op: of, result } if *of == op => Some(result.is_ok()),
                _ => None,
            })
    }

    /// Returns the runs that the leader knows, and whether each is done.
    fn known(&self, id: usize) -> Vec<(String, bool)> {
        let (_, records) = self.agents[id].term.as_ref().unwrap();
        records
            .values()
            .map(|record| (record.id.clone(), !record.results.is_empty()))
            .collect()
    }
}

fn ledger() -> Vec<(String, bool)> {
    vec![("done".into(), true), ("open".into(), false)]
}

/// Returns agents with a leader in set 1. It has started two runs and finished one.
fn at_work(agents: usize, nodes: usize) -> (World, usize) {
    start_work(World::new(agents, &[(1, nodes)]))
}

fn start_work(mut world: World) -> (World, usize) {
    let leader = world.leads_in(1);
    for run in ["done", "open"] {
        assert_eq!(world.claim(leader, run), Ok(()));
    }
    let op = world.finish(leader, "done");
    world.until("a result", |world| world.finished(leader, op).is_some());
    (world, leader)
}

#[test]
fn the_leader_takes_the_ledger_along_within_some_round_trips() {
    for (from, to) in [(1, 1), (1, 3), (3, 3), (3, 1)] {
        let (mut world, old) = at_work(3, from);
        let token = world.agents[old].term.as_ref().unwrap().0;
        let edited = world.now;
        world.edit_all(&[(1, from), (2, to)]);
        let new = world.leads_in(2);
        assert!(
            world.now.since(edited) < 20 * TRIP,
            "{:?}",
            world.now.since(edited)
        );
        assert_eq!(world.known(new), ledger());
        assert!(world.agents[new].term.as_ref().unwrap().0 > token);
        // The agent that started the other run records its result in the new set.
        let op = world.finish(old, "open");
        world.until("a result", |world| world.finished(old, op) == Some(true));
        world.edit_all(&[(2, to)]);
        world.pass(TTL * 2);
        assert_eq!(world.leads_in(2), new, "the leader stays");
    }
}

#[test]
fn nothing_moves_to_a_host_that_does_not_answer() {
    let (mut world, leader) = at_work(2, 3);
    world.down.insert((2, 1));
    world.edit_all(&[(1, 3), (2, 3)]);
    world.pass(TTL * 2);
    assert_eq!(world.leads_in(1), leader);
    assert_eq!(world.claim(leader, "another"), Ok(()));
    // The next edit names nodes that exist.
    world.edit_all(&[(1, 3), (2, 3), (3, 1)]);
    let new = world.leads_in(3);
    assert_eq!(world.known(new).len(), 3);
}

#[test]
fn agents_with_an_old_file_wait_for_the_new_one() {
    let (mut world, leader) = at_work(3, 3);
    world.edit(leader, &[(1, 3), (2, 3)]);
    let new = world.leads_in(2);
    world.pass(TTL * 3);
    assert_eq!(world.leader(), Some(new));
    // The only agent that knows the new set dies.
    world.agents.remove(new);
    world.pass(TTL * 3);
    assert_eq!(world.leader(), None, "the old ledger is closed");
    world.edit_all(&[(1, 3), (2, 3)]);
    let last = world.leads_in(2);
    assert_eq!(world.known(last), ledger());
}

#[test]
fn a_leader_that_dies_while_it_moves_the_ledger_is_replaced() {
    for delay in 1..20 {
        let (mut world, leader) = at_work(3, 3);
        world.edit_all(&[(1, 3), (2, 3)]);
        world.pass(TRIP * delay);
        world.agents.remove(leader);
        let new = world.leads_in(2);
        assert_eq!(world.known(new), ledger(), "died after {delay} round trips");
    }
}

#[test]
fn new_nodes_get_the_current_timing() {
    let (mut world, _) = at_work(1, 1);
    let ttl = TTL * 2;
    world.request(0, Event::SetTiming(Timing { ttl }));
    world.leads_in(1);
    world.edit_all(&[(1, 1), (2, 1)]);
    world.leads_in(2);
    let reply = world.serve(2, 0, &Request::Peek { ids: None });
    let left = reply.owner.and_then(|(_, left)| left);
    assert!(left > Some(TTL), "{left:?}");
}

#[test]
fn claims_in_flight_move_along() {
    let (mut world, leader) = at_work(2, 3);
    world.last_op += 1;
    let op = world.last_op;
    let token = world.agents[leader].term.as_ref().unwrap().0;
    let put = Put {
        id: "late".into(),
        attempt: 1,
        nonce: "late-1".into(),
        data: json!(null).into(),
    };
    world.edit_all(&[(1, 3), (2, 3)]);
    world.request(
        leader,
        Event::Put {
            op,
            token,
            puts: vec![put],
        },
    );
    let new = world.leads_in(2);
    let started = world.agents[leader]
        .reports
        .iter()
        .any(|action| matches!(action, Action::ReportPut { op: of, results } if *of == op && results[0].is_ok()));
    assert!(started);
    assert!(world.known(new).contains(&("late".into(), false)));
}

#[test]
fn a_set_that_is_listed_with_another_does_not_start_empty() {
    let mut world = World::new(3, &[(1, 3), (2, 3)]);
    world.pass(TTL * 3);
    assert_eq!(world.leader(), None);
    assert!(world.agents.iter().all(|agent| agent.sets.is_stuck()));
    world.edit_all(&[(2, 3)]);
    world.leads_in(2);
}

#[test]
fn a_new_set_that_loses_its_data_gets_the_ledger_again() {
    let (mut world, _) = at_work(2, 1);
    world.edit_all(&[(1, 1), (2, 1)]);
    world.leads_in(2);
    world.nodes.get_mut(&2).unwrap()[0].restart("again", NodeState::default());
    world.until("the loss to be seen", |world| world.leader().is_none());
    let new = world.leads_in(2);
    assert_eq!(world.known(new), ledger());
}

#[test]
fn a_follower_with_old_files_reads_nothing_from_a_closed_ledger() {
    let (mut world, leader) = at_work(2, 3);
    let follower = 1 - leader;
    let read = |world: &mut World, op| {
        let ids = Some(vec!["late".to_owned()]);
        world.agents[follower].reports.clear();
        world.request(follower, Event::ReadRecords { op, ids });
        world.until("a read", |world| !world.agents[follower].reports.is_empty());
        match world.agents[follower].reports.remove(0) {
            Action::ReportRead { result, .. } => result.map(|records| records.len()).ok(),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(read(&mut world, 100), Some(0));
    world.edit(leader, &[(1, 3), (2, 3)]);
    assert_eq!(world.leads_in(2), leader);
    assert_eq!(world.claim(leader, "late"), Ok(()));
    assert_eq!(read(&mut world, 101), None);
    world.edit(follower, &[(2, 3)]);
    assert_eq!(read(&mut world, 102), Some(1));
}
