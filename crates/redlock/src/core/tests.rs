//! Tests of the core with a few nodes. Here no message is lost. The stories in the submodules script single faults, and
//! the simulator combines them.

mod bootstraps;
mod campaigns;
mod followers;
mod reads;
#[cfg(feature = "controls")]
mod removed_rules;
mod results;
mod script;
mod seeds;
mod terms;
mod writes;

use std::assert_matches;
use std::collections::{BTreeMap, VecDeque};

use serde_json::json;

use self::script::{
    ALL, CLAIM_TIME, Change, Filter, GRANTS, MARKS, NANO, NODE_TIMEOUT, NOTHING, PUTS, READS,
    RESEND, SEEDS, done, millis, record, rival,
};
use super::*;
use crate::model::{ModelNode, NodeState};

const TTL: Duration = Duration::from_secs(10);

/// Returns a node that has state.
fn seeded(run: &str, now: Instant) -> ModelNode {
    let mut node = ModelNode::new(run, Rules::default());
    let (marked, _) = node.apply(now, &Request::PrepareSeed { mark: "m".into() });
    let seed = Request::Seed {
        incarnation: marked.incarnation,
        promised: 0,
        led: false,
        records: [].into(),
    };
    assert!(node.apply(now, &seed).0.accepted);
    node
}

/// One agent and three nodes. No message is lost.
struct ManualCluster {
    core: Core,
    nodes: Vec<ModelNode>,
    now: Instant,
}

impl ManualCluster {
    fn new() -> Self {
        let agent = AgentId {
            pod: "p".into(),
            uid: "u".into(),
            process: "x".into(),
        };
        let mut core = Core::new(Config {
            agent,
            nodes: 3,
            timing: Timing { ttl: TTL },
            min_token: 0,
            rules: Rules::default(),
        });
        let now = Instant::from_nanos(1_000_000_000);
        for node in 0..3 {
            assert_eq!(
                core.step(
                    now,
                    Event::NodeConnected {
                        node,
                        durable: false,
                        hides_restarts: false,
                    }
                )
                .len(),
                usize::from(node == 0),
                "the agent is notified once"
            );
        }
        Self {
            core,
            nodes: (0..3)
                .map(|index| seeded(&index.to_string(), now))
                .collect(),
            now,
        }
    }

    fn sent(actions: Vec<Action>) -> Vec<(CallId, NodeId, Request)> {
        let sent = |action| match action {
            Action::Send {
                call,
                node,
                request,
                ..
            } => Some((call, node, request)),
            _ => None,
        };
        actions.into_iter().filter_map(sent).collect()
    }

    fn answer(&mut self, (call, node, request): &(CallId, NodeId, Request)) -> Vec<Action> {
        let (reply, _) = self.nodes[*node].apply(self.now, request);
        self.core.step(
            self.now,
            Event::Reply {
                call: *call,
                result: Ok(reply),
            },
        )
    }
}

#[test]
fn one_round_of_grants_and_one_of_reads_elect() {
    let mut cluster = ManualCluster::new();
    let candidate = Event::SetCandidacy(Candidacy::Candidate);
    let grants = ManualCluster::sent(cluster.core.step(cluster.now, candidate));
    assert_eq!(grants.len(), 3);
    assert!(
        cluster.answer(&grants[0]).is_empty(),
        "one grant is no majority"
    );
    let reads = ManualCluster::sent(cluster.answer(&grants[1]));
    assert_eq!(
        reads.iter().map(|(_, node, _)| *node).collect::<Vec<_>>(),
        [0, 1],
        "exactly the nodes that granted"
    );
    assert!(
        cluster.answer(&grants[2]).is_empty(),
        "a late grant has no part in the round"
    );
    assert_matches!(cluster.answer(&reads[0])[..], []);
    let actions = cluster.answer(&reads[1]);
    let timing = Timing { ttl: TTL };
    let claim_until = cluster.now + timing.validity() - timing.margin();
    let leads = ElectionUpdate::Leading {
        token: 1,
        claim_until,
        records: Records::new(),
    };
    assert!(actions.contains(&Action::Notify(leads)), "{actions:?}");
}

/// Agents that start at the same time spread their renewals. A node that does not reply delays no other node.
#[test]
fn renewals_are_spread_and_each_node_has_its_own_time_to_answer() {
    let mut cluster = ManualCluster::new();
    let candidate = Event::SetCandidacy(Candidacy::Candidate);
    let grants = ManualCluster::sent(cluster.core.step(cluster.now, candidate));
    cluster.answer(&grants[0]);
    let reads = ManualCluster::sent(cluster.answer(&grants[1]));
    cluster.answer(&reads[0]);
    let mut actions = cluster.answer(&reads[1]);
    for _ in 0..2 {
        let every = TTL / 3;
        let jitter = TTL / 30;
        let timer = Action::SetTimer {
            timer: Timer::Renew,
            at: cluster.now + every * 9 / 10,
            jitter,
        };
        assert!(actions.contains(&timer), "{actions:?}");
        cluster.now = cluster.now + every;
        actions = cluster.core.step(cluster.now, Event::Timer(Timer::Renew));
        let renewed = actions.iter().filter_map(|action| match action {
            Action::Send {
                node,
                request: Request::Renew { .. },
                timeout,
                ..
            } => Some((*node, *timeout)),
            _ => None,
        });
        assert_eq!(
            renewed.collect::<Vec<_>>(),
            [0, 1, 2].map(|node| (node, TTL / 20))
        );
    }
}

#[test]
fn a_read_counts_only_in_the_incarnation_that_granted() {
    let mut cluster = ManualCluster::new();
    let candidate = Event::SetCandidacy(Candidacy::Candidate);
    let grants = ManualCluster::sent(cluster.core.step(cluster.now, candidate));
    cluster.answer(&grants[0]);
    let reads = ManualCluster::sent(cluster.answer(&grants[1]));
    let kept = cluster.nodes[0].state().clone();
    cluster.nodes[0].restart("again", kept);
    assert_eq!(
        cluster.answer(&reads[0]),
        [],
        "two more are needed, and one is left: waits for the third"
    );
    cluster.answer(&reads[1]);
    assert_eq!(cluster.core.term_token(), None);
    let again = ManualCluster::sent(cluster.answer(&grants[2]));
    assert_eq!(
        again.iter().map(|(_, node, _)| *node).collect::<Vec<_>>(),
        [1, 2],
        "a new round with the late grant"
    );
    cluster.answer(&again[0]);
    cluster.answer(&again[1]);
    assert_eq!(cluster.core.term_token(), Some(1));
}

#[test]
fn requests_sent_before_a_clock_anomaly_grant_no_lease() {
    let mut cluster = ManualCluster::new();
    let candidate = Event::SetCandidacy(Candidacy::Candidate);
    let grants = ManualCluster::sent(cluster.core.step(cluster.now, candidate));
    let reads: Vec<_> = grants
        .iter()
        .flat_map(|grant| ManualCluster::sent(cluster.answer(grant)))
        .collect();
    for read in &reads {
        cluster.answer(read);
    }
    let token = cluster.core.term_token().unwrap();

    // A stores the renewal and replies. B does not receive it. C stores it, but replies late.
    cluster.now = cluster.now + TTL * 3 / 10;
    let renewals = ManualCluster::sent(cluster.core.step(cluster.now, Event::Timer(Timer::Renew)));
    let to = |node: NodeId, sent: &[(CallId, NodeId, Request)]| {
        sent.iter()
            .find(|command| command.1 == node)
            .unwrap()
            .clone()
    };
    cluster.answer(&to(0, &renewals));
    let (slow, _, renewal) = to(2, &renewals);
    let (reply, _) = cluster.nodes[2].apply(cluster.now, &renewal);

    // C's clock jumps ahead, so its lock ends earlier. The first of two replies reveals it.
    for (op, id) in [(1, "one"), (2, "two")] {
        cluster.now = cluster.now + TTL / 10;
        let put = Put {
            id: id.into(),
            attempt: 1,
            nonce: "n".into(),
            data: json!(null).into(),
        };
        let puts = ManualCluster::sent(cluster.core.step(
            cluster.now,
            Event::Put {
                op,
                token,
                puts: vec![put],
            },
        ));
        let (call, _, put) = to(2, &puts);
        let (reply, _) = cluster.nodes[2].apply(cluster.now + TTL / 2, &put);
        _ = cluster.core.step(
            cluster.now,
            Event::Reply {
                call,
                result: Ok(reply),
            },
        );
    }
    let actions = cluster.core.step(
        cluster.now,
        Event::Reply {
            call: slow,
            result: Ok(reply),
        },
    );
    assert_eq!(
        actions,
        [],
        "the term lasts no longer by an answer from before the jump"
    );
}

/// One agent and three nodes, with timers.
struct TestCluster {
    core: Core,
    nodes: Vec<ModelNode>,
    now: Instant,
    timers: BTreeMap<Timer, Instant>,
    jitters: BTreeMap<Timer, Duration>,
    updates: Vec<ElectionUpdate>,
    reports: Vec<Action>,
    /// All commands so far.
    sent: Vec<(NodeId, Request)>,
    /// Selects the commands that wait in `held` until the test delivers or loses them.
    holds: Filter,
    held: Vec<(CallId, NodeId, Request)>,
}

impl TestCluster {
    fn new(nodes: Vec<ModelNode>, min_token: u64, durable: bool) -> Self {
        Self::of(
            "x",
            nodes,
            Instant::from_nanos(1_000_000_000),
            min_token,
            durable,
        )
    }

    /// Starts this process of the pod.
    fn of(
        process: &str,
        nodes: Vec<ModelNode>,
        now: Instant,
        min_token: u64,
        durable: bool,
    ) -> Self {
        let mut cluster = Self::connected(process, nodes, now, min_token, durable);
        cluster.campaign();
        cluster
    }

    /// Starts an agent that is no candidate yet.
    fn connected(
        process: &str,
        nodes: Vec<ModelNode>,
        now: Instant,
        min_token: u64,
        durable: bool,
    ) -> Self {
        let agent = AgentId {
            pod: "p".into(),
            uid: "u".into(),
            process: process.into(),
        };
        let timing = Timing { ttl: TTL };
        let core = Core::new(Config {
            agent,
            nodes: nodes.len(),
            timing,
            min_token,
            rules: Rules::default(),
        });
        let timers = BTreeMap::new();
        let updates = Vec::new();
        let reports = Vec::new();
        let mut cluster = Self {
            core,
            nodes,
            now,
            timers,
            jitters: BTreeMap::new(),
            updates,
            reports,
            sent: Vec::new(),
            holds: NOTHING,
            held: Vec::new(),
        };
        for node in 0..cluster.nodes.len() {
            cluster.step(Event::NodeConnected {
                node,
                durable,
                hides_restarts: cluster.nodes[node].hides_run_id,
            });
        }
        cluster
    }

    /// Returns nodes that were never used.
    fn fresh() -> Vec<ModelNode> {
        (0..3)
            .map(|index| ModelNode::new(&index.to_string(), Rules::default()))
            .collect()
    }

    /// Handles an event and everything that follows from it at once.
    fn step(&mut self, event: Event) {
        let mut events = VecDeque::from([event]);
        while let Some(event) = events.pop_front() {
            for action in self.core.step(self.now, event) {
                match action {
                    Action::Send {
                        call,
                        node,
                        request,
                        ..
                    } => {
                        self.sent.push((node, request.clone()));
                        if (self.holds)(node, &request) {
                            self.held.push((call, node, request));
                            continue;
                        }
                        let (reply, _) = self.nodes[node].apply(self.now, &request);
                        events.push_back(Event::Reply {
                            call,
                            result: Ok(reply),
                        });
                    }
                    Action::SetTimer { timer, at, jitter } => {
                        self.timers.insert(timer, at);
                        self.jitters.insert(timer, jitter);
                    }
                    Action::Notify(update) => self.updates.push(update),
                    report => self.reports.push(report),
                }
            }
        }
    }

    /// Advances the time by `span`, and runs the timers that expire.
    fn wait(&mut self, span: Duration) {
        let end = self.now + span;
        while let Some((timer, at)) = self
            .timers
            .iter()
            .min_by_key(|(_, at)| **at)
            .map(|(timer, at)| (*timer, *at))
        {
            if at > end {
                break;
            }
            self.timers.remove(&timer);
            self.now = self.now.max(at);
            self.step(Event::Timer(timer));
        }
        self.now = end;
    }

    fn claim(&mut self) {
        let token = self.core.term_token().expect("it leads");
        let put = Put {
            id: "run".into(),
            attempt: 1,
            nonce: "n".into(),
            data: json!(null).into(),
        };
        self.step(Event::Put {
            op: 1,
            token,
            puts: vec![put],
        });
        assert!(
            self.reports.contains(&Action::ReportPut {
                op: 1,
                results: vec![Ok(())]
            }),
            "{:?}",
            self.reports
        );
    }

    /// Returns a leader that has claimed a run on all nodes.
    fn leading(durable: bool) -> Self {
        let mut cluster = Self::new(Self::fresh(), 0, durable);
        cluster.wait(TTL + TTL);
        cluster.claim();
        cluster
    }

    fn restart(&mut self, node: usize, state: NodeState) {
        let run = format!("{node} again at {}", self.now);
        self.nodes[node].restart(&run, state);
    }

    fn restart_all_but(&mut self, intact: usize, state: impl Fn(&ModelNode) -> NodeState) {
        for node in (0..3).filter(|node| *node != intact) {
            let state = state(&self.nodes[node]);
            self.restart(node, state);
        }
    }

    fn loss(&self) -> Option<u64> {
        self.updates.iter().find_map(|update| {
            if let ElectionUpdate::StateLost { min_token, .. } = update {
                Some(*min_token)
            } else {
                None
            }
        })
    }

    fn knows_the_run(&self) -> bool {
        let last = self.updates.iter().rev().find_map(|update| match update {
            ElectionUpdate::Leading { records, .. } => Some(records),
            _ => None,
        });
        last.is_some_and(|records| records.contains_key("run"))
    }
}

#[test]
fn new_nodes_are_quarantined_only_if_an_agent_has_led_before() {
    let mut cluster = TestCluster::new(TestCluster::fresh(), 0, false);
    cluster.wait(TTL / 20);
    assert!(
        cluster.core.term_token().is_some(),
        "nobody relies on a lock"
    );
    assert_eq!(cluster.loss(), None);

    let mut cluster = TestCluster::new(TestCluster::fresh(), 7, false);
    cluster.wait(TTL * 9 / 10);
    assert_eq!(
        cluster.core.term_token(),
        None,
        "an earlier leader could believe in its lease"
    );
    cluster.wait(Duration::from_secs(2));
    assert!(cluster.core.term_token().is_some());
}

#[test]
fn the_leader_seeds_an_empty_node_at_once() {
    let mut cluster = TestCluster::leading(false);
    for node in 0..3 {
        cluster.restart(node, NodeState::default());
        // The leader notices the loss when it renews.
        cluster.wait(TTL / 2);
        assert!(cluster.nodes[node].intact());
        assert!(cluster.nodes[node].state().record("run").is_some());
    }
    assert_eq!(cluster.loss(), None);
    assert!(cluster.core.term_token().is_some());
}

/// Lets another agent win only this node with `token`. Returns its lock, which it has not released yet.
fn outbid(node: &mut ModelNode, now: Instant, token: u64) -> Owner {
    node.expire();
    let grant = Request::Grant {
        token,
        agent: other(),
        ttl: TTL,
        former: None,
    };
    assert!(node.apply(now, &grant).0.accepted);
    Owner::Agent {
        agent: other(),
        token,
    }
}

fn release(node: &mut ModelNode, now: Instant, owner: Owner) {
    let publish = false;
    assert!(
        node.apply(now, &Request::Release { owner, publish })
            .0
            .accepted
    );
}

impl TestCluster {
    /// Returns the tokens of all terms so far.
    fn terms(&self) -> Vec<u64> {
        self.updates
            .iter()
            .filter_map(|update| match update {
                ElectionUpdate::Leading { token, .. } => Some(*token),
                _ => None,
            })
            .collect()
    }
}

#[test]
fn a_candidate_that_meets_a_higher_promise_starts_its_term_above_it() {
    let now = Instant::from_nanos(1_000_000_000);
    let mut nodes = ["0", "1", "2"].map(|run| seeded(run, now));
    let rival = outbid(&mut nodes[2], now, 5);
    release(&mut nodes[2], now, rival);
    let mut cluster = TestCluster::new(nodes.into(), 0, false);
    assert_eq!(cluster.terms(), [6]);

    cluster.restart(0, NodeState::default());
    cluster.claim();
    cluster.wait(TTL * 2);
    assert_eq!(cluster.terms(), [6]);
}

#[test]
fn a_leader_regains_a_node_with_a_higher_promise_as_soon_as_its_lock_is_free() {
    let mut cluster = TestCluster::leading(false);
    let first = cluster.core.term_token().unwrap();
    let rival = outbid(&mut cluster.nodes[2], cluster.now, first + 1);
    cluster.wait(TTL / 2);
    assert_eq!(cluster.terms(), [first], "a new term would gain nothing");
    assert_eq!(cluster.core.highest_token(), first + 1);

    release(&mut cluster.nodes[2], cluster.now, rival);
    cluster.wait(TTL / 3);
    let terms = cluster.terms();
    assert_eq!(terms.len(), 2);
    assert!(
        cluster
            .updates
            .contains(&ElectionUpdate::Outbid { node: 2 })
    );
    assert!(cluster.knows_the_run());

    cluster.restart(0, NodeState::default());
    cluster.wait(TTL * 2);
    assert_eq!(cluster.terms(), terms);
    assert!(cluster.nodes[0].state().record("run").is_some());
}

#[test]
fn a_leader_with_two_of_three_nodes_replaces_a_lost_one_before_its_lease_ends() {
    let mut cluster = TestCluster::leading(false);
    let first = cluster.core.term_token().unwrap();
    let rival = outbid(&mut cluster.nodes[2], cluster.now, first + 1);
    release(&mut cluster.nodes[2], cluster.now, rival);
    cluster.restart(0, NodeState::default());
    cluster.wait(TTL / 3);
    assert!(cluster.core.term_token() > Some(first));
    assert!(cluster.knows_the_run());
    assert_eq!(cluster.loss(), None);
}

#[test]
fn a_promise_near_the_last_token_ends_no_term() {
    for promise in [election::TOKEN_LIMIT - 2, election::TOKEN_LIMIT - 1] {
        let mut cluster = TestCluster::leading(false);
        let token = cluster.core.term_token();
        let rival = outbid(&mut cluster.nodes[2], cluster.now, promise);
        release(&mut cluster.nodes[2], cluster.now, rival);
        cluster.wait(TTL * 2);
        assert_eq!(cluster.core.term_token(), token);
    }
}

#[test]
fn a_total_loss_is_reported_and_the_next_token_is_higher_than_all_before() {
    let mut cluster = TestCluster::leading(false);
    let before = cluster.core.term_token().unwrap();
    cluster.restart_all_but(3, |_| NodeState::default());
    cluster.wait(TTL + TTL + TTL);
    let min_token = cluster.loss().expect("what was done is lost");
    assert!(min_token > before);
    assert!(cluster.core.term_token().unwrap() > min_token);
    assert!(!cluster.knows_the_run());
}

#[test]
fn a_min_token_distinguishes_a_loss_from_a_first_start() {
    let mut cluster = TestCluster::new(TestCluster::fresh(), 7, false);
    cluster.wait(TTL + TTL);
    assert!(cluster.loss().expect("somebody led before") > 7);
}

#[test]
fn seeds_keep_tokens_close_to_the_time_so_that_later_ones_can_follow_it() {
    let ttl = u64::try_from(TTL.as_millis()).unwrap();
    let soon = 1_000 + ttl + ttl / 2;
    let mut cluster = TestCluster::new(TestCluster::fresh(), soon, false);
    cluster.wait(TTL + TTL);
    let token = cluster.core.term_token().unwrap();
    assert!((soon + 1..soon + ttl).contains(&token), "{token}");
}

#[test]
fn servers_that_have_every_write_on_disk_lose_nothing() {
    let mut cluster = TestCluster::leading(true);
    let before = cluster.core.term_token().unwrap();
    cluster.restart_all_but(3, |node| node.state().clone());
    cluster.wait(TTL + TTL + TTL);
    assert_eq!(cluster.loss(), None);
    assert!(cluster.core.term_token().unwrap() > before);
    assert!(cluster.knows_the_run());
}

#[test]
fn loss_is_reported_only_if_a_majority_forgot() {
    for (remember, loss) in [(2, false), (1, true)] {
        let mut cluster = TestCluster::leading(true);
        for node in 0..3 {
            // The other nodes were never reached, or lost their disks.
            let state = if node < remember {
                cluster.nodes[node].state().clone()
            } else {
                NodeState::default()
            };
            cluster.restart(node, state);
        }
        cluster.wait(TTL + TTL + TTL);
        assert_eq!(cluster.loss().is_some(), loss, "{remember} remember");
        assert!(cluster.knows_the_run());
    }
}

#[test]
fn state_of_an_intact_minority_is_kept() {
    let mut cluster = TestCluster::leading(false);
    cluster.restart_all_but(1, |_| NodeState::default());
    cluster.wait(TTL + TTL + TTL);
    assert!(
        cluster.loss().is_some(),
        "what a majority had taken without it is lost"
    );
    assert!(cluster.knows_the_run());
    assert!(
        cluster
            .nodes
            .iter()
            .all(|node| node.intact() && node.state().record("run").is_some())
    );
}

#[test]
fn a_new_process_takes_over_the_lock_that_it_saw_of_its_pod_and_no_other() {
    let mut node = seeded("0", Instant::default());
    let now = Instant::default();
    let agent = |process: &str| AgentId {
        pod: "p".into(),
        uid: "u".into(),
        process: process.into(),
    };
    let grant = |process: &str, token, former: Option<&str>| {
        let former = former.map(|former| Owner::Agent {
            agent: agent(former),
            token: token - 1,
        });
        Request::Grant {
            token,
            agent: agent(process),
            ttl: TTL,
            former,
        }
    };
    assert!(node.apply(now, &grant("x", 1, None)).0.accepted);
    assert!(
        !node.apply(now, &grant("y", 2, None)).0.accepted,
        "not seen"
    );
    assert!(node.apply(now, &grant("y", 2, Some("x"))).0.accepted);
    assert!(
        !node.apply(now, &grant("x", 3, Some("w"))).0.accepted,
        "what the earlier one still had on its way"
    );
}

#[test]
fn a_lease_that_a_new_process_of_the_pod_takes_over_is_led_under_a_new_token() {
    let TestCluster {
        core, nodes, now, ..
    } = TestCluster::leading(false);
    let before = core.term_token().unwrap();
    // The first process has died without releasing its locks.
    let mut cluster = TestCluster::of("y", nodes, now, 0, false);
    cluster.wait(TTL / 10);
    let token = cluster
        .core
        .term_token()
        .expect("the lease of its own pod is not waited for");
    assert!(token > before, "{token} after {before}");
    assert!(cluster.knows_the_run());
}

#[test]
fn no_term_outlasts_a_change_of_the_ttl() {
    let mut cluster = TestCluster::leading(false);
    let before = cluster.core.term_token().unwrap();
    cluster.step(Event::SetTiming(Timing { ttl: TTL / 10 }));
    assert!(cluster.core.term_token().is_none_or(|token| token > before));
}

/// Returns another agent of the election.
fn other() -> AgentId {
    AgentId {
        pod: "other".into(),
        uid: "u".into(),
        process: "x".into(),
    }
}

/// Delivers another agent's request for the lease.
fn ask_for_lease(cluster: &mut TestCluster) {
    for node in 0..cluster.nodes.len() {
        let message = NodeMessage::LeaseWanted {
            by: other().to_string(),
        };
        cluster.step(Event::Message { node, message });
    }
}

#[test]
fn a_leader_steps_down_for_an_agent_that_needs_the_lease() {
    let mut cluster = TestCluster::leading(false);
    let before = cluster.core.term_token();
    ask_for_lease(&mut cluster);
    assert_eq!(cluster.core.term_token(), None);
    cluster.wait(Duration::from_millis(990));
    assert_eq!(
        cluster.core.term_token(),
        None,
        "the other one has a second"
    );
    cluster.wait(Duration::from_millis(100));
    let again = cluster.core.term_token();
    assert!(again > before, "nobody came, and so it leads on");

    ask_for_lease(&mut cluster);
    assert_eq!(cluster.core.term_token(), again, "it has just made room");
    cluster.wait(Duration::from_secs(5));
    ask_for_lease(&mut cluster);
    assert_eq!(cluster.core.term_token(), None);

    // The other agent leads, and releases the lock soon.
    let owner = Owner::Agent {
        agent: other(),
        token: cluster.core.highest_token() + 1,
    };
    for node in 0..3 {
        let owner = owner.clone();
        let ttl = TTL;
        let message = NodeMessage::LockTaken { owner, ttl };
        cluster.step(Event::Message { node, message });
    }
    for node in 0..3 {
        let message = NodeMessage::LockReleased {
            owner: owner.clone(),
            listeners: 2,
        };
        cluster.step(Event::Message { node, message });
    }
    cluster.wait(Duration::from_millis(10));
    assert!(cluster.core.term_token() > again, "it waits no longer");
}

#[test]
fn a_leader_that_needs_the_lease_keeps_it() {
    let mut cluster = TestCluster::leading(false);
    let before = cluster.core.term_token();
    cluster.step(Event::SetCandidacy(Candidacy::NeedsLease));
    ask_for_lease(&mut cluster);
    assert_eq!(cluster.core.term_token(), before);
}

#[test]
fn a_follower_asks_once_a_second_for_a_lease_that_it_needs() {
    let mut cluster = ManualCluster::new();
    let owner = Owner::Agent {
        agent: other(),
        token: 1,
    };
    for node in 0..3 {
        let owner = owner.clone();
        let ttl = TTL;
        let message = NodeMessage::LockTaken { owner, ttl };
        _ = cluster
            .core
            .step(cluster.now, Event::Message { node, message });
    }
    let mut asked = |after: u64, event| {
        let actions = cluster
            .core
            .step(cluster.now + Duration::from_millis(after), event);
        let sent = ManualCluster::sent(actions);
        let of = |request: &Request| matches!(request, Request::AskForLease { .. });
        assert!(sent.iter().all(|(_, _, request)| of(request)), "{sent:?}");
        sent.len()
    };
    assert_eq!(asked(0, Event::SetCandidacy(Candidacy::Candidate)), 0);
    assert_eq!(asked(0, Event::SetCandidacy(Candidacy::NeedsLease)), 3);
    assert_eq!(asked(999, Event::Timer(Timer::Retry)), 0);
    assert_eq!(asked(1_000, Event::Timer(Timer::Retry)), 3);
}

#[test]
fn the_same_candidacy_again_does_not_shorten_a_backoff() {
    let mut cluster = ManualCluster::new();
    let owner = Owner::Agent {
        agent: other(),
        token: 1,
    };
    let candidate = Event::SetCandidacy(Candidacy::Candidate);
    let taken = |node| {
        let owner = owner.clone();
        let ttl = TTL;
        let message = NodeMessage::LockTaken { owner, ttl };
        Event::Message { node, message }
    };
    // Many agents wait for the lock, so they spread their campaigns.
    let released = |node| {
        let owner = owner.clone();
        let listeners = 100;
        let message = NodeMessage::LockReleased { owner, listeners };
        Event::Message { node, message }
    };
    let events = [
        taken(0),
        taken(1),
        candidate.clone(),
        released(0),
        released(1),
        candidate,
    ];
    for event in events {
        let sent = ManualCluster::sent(cluster.core.step(cluster.now, event));
        assert!(sent.is_empty(), "{sent:?}");
    }
    let sent = ManualCluster::sent(cluster.core.step(cluster.now, Event::Timer(Timer::Retry)));
    assert_eq!(sent.len(), 3);
}

#[test]
fn a_leader_records_a_result_in_one_round() {
    fn answer(
        cluster: &mut TestCluster,
        (call, node, request): &(CallId, NodeId, Request),
    ) -> Vec<Action> {
        assert!(matches!(request, Request::Put { .. }), "{request:?}");
        let (reply, _) = cluster.nodes[*node].apply(cluster.now, request);
        let result = Ok(reply);
        let call = *call;
        cluster
            .core
            .step(cluster.now, Event::Reply { call, result })
    }
    let mut cluster = TestCluster::leading(false);
    let finish = |op| Event::Finish {
        op,
        id: "run".into(),
        result: RunResult {
            nonce: "n".into(),
            done: true,
            data: json!(null).into(),
        },
    };
    let recorded = |op| Action::ReportFinish { op, result: Ok(()) };
    let first = ManualCluster::sent(cluster.core.step(cluster.now, finish(2)));
    assert!(!answer(&mut cluster, &first[0]).contains(&recorded(2)));
    assert!(answer(&mut cluster, &first[1]).contains(&recorded(2)));

    // The late reply to the first put does not count for the second one.
    let second = ManualCluster::sent(cluster.core.step(cluster.now, finish(3)));
    assert!(!answer(&mut cluster, &first[2]).contains(&recorded(3)));
    assert!(!answer(&mut cluster, &second[0]).contains(&recorded(3)));
    assert!(answer(&mut cluster, &second[1]).contains(&recorded(3)));
}
