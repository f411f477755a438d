//! Decides which agents are polled, and when.
//!
//! This is a pure computation without I/O. Its cost does not grow with the number of pods: for each resource, the
//! poller polls the leader and a sample. With thousands of agents, polls would take a whole core. So the followers of a
//! resource in which nothing happens are then polled less often.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
    time::{Duration, Instant},
};

use cabloy_model::{
    finished_run::FinishedRun,
    message::Message,
    problem::{Source, Trait},
    reports::agent_status::{AgentStatus, ScheduleStatus},
    role_move::MoveDetails,
    syntax::foreign_text::ForeignText,
};
use cabloy_plan::PollResult;
use jiff::Timestamp;

use crate::poll_target::{ClusterKey, Target};

/// Interval between two polls of an agent.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The followers of an idle resource are polled at this interval times the number of all polled agents. With 10,000
/// agents, that is every 30 s. They are never polled more often than at [`POLL_INTERVAL`].
const IDLE_INTERVAL_PER_AGENT: Duration = Duration::from_millis(3);

/// Time without a change of its pods or answers after which a resource is idle.
const IDLE_AFTER: Duration = Duration::from_secs(15);

/// Maximum interval between two polls of an agent that does not answer.
const MAX_POLL_INTERVAL: Duration = Duration::from_mins(2);

/// Maximum number of polled agents for each resource.
const MAX_SAMPLE: usize = 20;

/// Number of consecutive failures after which an agent counts as unreachable.
const UNREACHABLE_AFTER: u32 = 3;

/// Timeout after which a leader without an answer no longer counts as the leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(15);

/// Timeout after which a leader that has resigned no longer counts as the leader, even if no successor is known.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(7);

/// Polling state of an agent.
struct PollState {
    target: Target,
    answer: Option<Arc<AgentStatus>>,
    error: String,
    /// Failures since the last answer.
    failures: u32,
    due: Instant,
    is_polling: bool,
}

impl PollState {
    fn new(target: Target, due: Instant) -> Self {
        Self {
            target,
            answer: None,
            error: String::new(),
            failures: 0,
            due,
            is_polling: false,
        }
    }

    /// Returns the time until the next poll. It doubles with each failure once the agent counts as unreachable.
    fn interval(&self) -> Duration {
        let exponent = self.failures.saturating_sub(UNREACHABLE_AFTER - 1);
        POLL_INTERVAL
            .saturating_mul(2_u32.saturating_pow(exponent))
            .min(MAX_POLL_INTERVAL)
    }

    /// Returns the last answer until the agent counts as unreachable.
    fn result(&self) -> Option<PollResult> {
        if self.failures >= UNREACHABLE_AFTER {
            return Some(PollResult::Failed(self.error.clone()));
        }
        self.answer.clone().map(PollResult::Answered)
    }
}

/// Pod that competes for a place in the sample of its resource.
struct Ranked {
    is_leader: bool,
    /// Position of the pod in its group.
    rank: usize,
    target: Target,
}

impl Ranked {
    /// The leader comes first. Then the first pod of each group comes before the second pod of any group.
    fn order(&self) -> (bool, usize, &str) {
        (!self.is_leader, self.rank, &self.target.uid)
    }
}

/// Agent that leads a resource, with its last answer.
struct Leader {
    pod: String,
    uid: String,
    answer: Arc<AgentStatus>,
    expires: Instant,
    /// Time from which its resource is idle.
    idle_from: Instant,
}

/// Queue of the agents to poll.
#[derive(Default)]
pub struct PollQueue {
    /// Polled agents, by UID of the pod.
    agents: HashMap<String, PollState>,
    leaders: HashMap<ClusterKey, Leader>,
}

impl PollQueue {
    /// Selects the agents to poll: the leader of each resource, and some pods of each group.
    pub fn select(&mut self, mut targets: Vec<Target>, now: Instant) {
        let leaders: HashSet<_> = self.agents.values().filter_map(known_leader).collect();
        targets
            .sort_unstable_by(|one, other| (&one.group, &one.uid).cmp(&(&other.group, &other.uid)));

        let mut samples: HashMap<ClusterKey, Vec<Ranked>> = HashMap::new();
        for target in targets {
            let is_leader = leaders.contains(&(target.cluster.clone(), target.name.clone()));
            let sample = samples.entry(target.cluster.clone()).or_default();
            let rank = match sample.last() {
                Some(last) if last.target.group == target.group => last.rank + 1,
                _ => 0,
            };
            sample.push(Ranked {
                is_leader,
                rank,
                target,
            });
        }

        let mut before = std::mem::take(&mut self.agents);
        for mut sample in samples.into_values() {
            sample.sort_unstable_by(|one, other| one.order().cmp(&other.order()));
            for Ranked { target, .. } in sample.into_iter().take(MAX_SAMPLE) {
                let state = match before.remove(&target.uid) {
                    Some(mut state) => {
                        // A pod that has become ready is polled at once, because `kubectl wait` may wait for it.
                        if state.target.group != target.group {
                            state.due = now;
                            self.mark_as_active(&target.cluster, now);
                        }
                        state.target = target;
                        state
                    }
                    None => PollState::new(target, now),
                };
                self.agents.insert(state.target.uid.clone(), state);
            }
        }
        // The pod that has gone may have been the leader.
        for gone in before.into_values() {
            self.mark_as_active(&gone.target.cluster, now);
        }
    }

    /// Lets all agents of a resource be polled at the usual interval, as they are without a leader.
    fn mark_as_active(&mut self, cluster: &ClusterKey, now: Instant) {
        if let Some(leader) = self.leaders.get_mut(cluster) {
            leader.idle_from = now + IDLE_AFTER;
        }
    }

    /// Returns the agents to poll now, the longest due first. They count as being polled until [`Self::record`].
    pub fn take_due(&mut self, now: Instant) -> Vec<Target> {
        let count = u32::try_from(self.agents.len()).unwrap_or(u32::MAX);
        let delay = (IDLE_INTERVAL_PER_AGENT * count).saturating_sub(POLL_INTERVAL);
        let may_wait = |state: &PollState| {
            state.answer.is_some()
                && now < state.due + delay
                && self
                    .leaders
                    .get(&state.target.cluster)
                    .is_some_and(|leader| leader.uid != state.target.uid && leader.idle_from <= now)
        };
        let mut due: Vec<_> = self
            .agents
            .values_mut()
            .filter(|state| !state.is_polling && state.due <= now && !may_wait(state))
            .collect();
        due.sort_unstable_by_key(|state| state.due);

        let take = |state: &mut PollState| {
            state.is_polling = true;
            state.target.clone()
        };
        due.into_iter().map(take).collect()
    }

    /// Records the result of a poll, and returns whether it has changed. `jitter` is a factor close to 1.
    pub fn record(
        &mut self,
        target: &Target,
        answer: Result<AgentStatus, String>,
        now: Instant,
        jitter: f64,
    ) -> bool {
        let Some(state) = self.agents.get_mut(&target.uid) else {
            return false;
        };
        state.is_polling = false;

        let changed = match answer {
            Ok(answer) => {
                let answer = Arc::new(answer);
                let before = state.result();
                let known = before.as_ref().and_then(PollResult::status);
                let changed =
                    known.is_none_or(|known| significant_part(known) != significant_part(&answer));
                if state.failures > 0 {
                    tracing::debug!(failures = state.failures, "the agent answers again");
                }
                state.failures = 0;
                state.answer = Some(answer.clone());
                let leader_changed = self.record_leader(target, answer, now);
                leader_changed || changed
            }
            Err(error) => {
                state.failures = state.failures.saturating_add(1);
                // The error may quote the answer, which any pod with the label can send.
                let text: ForeignText = ForeignText::new(&error);
                if state.failures == UNREACHABLE_AFTER {
                    tracing::warn!(error = %text, "the agent is unreachable");
                } else if state.failures == 1 || state.error != error {
                    tracing::debug!(error = %text, "the poll has failed");
                }
                state.error = error;
                state.failures == UNREACHABLE_AFTER
            }
        };

        if let Some(state) = self.agents.get_mut(&target.uid) {
            state.due = now + state.interval().mul_f64(jitter);
            if changed || (1..UNREACHABLE_AFTER).contains(&state.failures) {
                self.mark_as_active(&target.cluster, now);
            }
        }
        changed
    }

    /// Records the leader, and returns whether it has changed.
    fn record_leader(&mut self, target: &Target, answer: Arc<AgentStatus>, now: Instant) -> bool {
        let Some(token) = leading_token(&answer) else {
            // A leader that has resigned counts a little longer, so that a handover does not show as a missing leader.
            if let Some(leader) = self.leaders.get_mut(&target.cluster)
                && leader.pod == target.name
            {
                leader.expires = leader.expires.min(now + HANDOVER_TIMEOUT);
            }
            return false;
        };

        let before = self.leaders.get(&target.cluster);
        // A former leader may not know yet that it was replaced. It has a lower token.
        if before.is_some_and(|leader| {
            leader.pod != target.name && leading_token(&leader.answer) > Some(token)
        }) {
            return false;
        }
        let changed = before.is_none_or(|leader| leader.pod != target.name);
        if changed {
            tracing::debug!(token, "the agent is the new leader");
        }
        let idle_from = before.map_or(now + IDLE_AFTER, |leader| leader.idle_from);
        self.leaders.insert(
            target.cluster.clone(),
            Leader {
                pod: target.name.clone(),
                uid: target.uid.clone(),
                answer,
                expires: now + LEADER_TIMEOUT,
                idle_from,
            },
        );
        changed
    }

    /// Removes leaders that have not answered in time, and returns their resources.
    pub fn expire_leaders(&mut self, now: Instant) -> Vec<ClusterKey> {
        // If many unreachable agents hold the permits, a leader's next poll can start late. So keep a leader beyond its
        // timeout if its last poll succeeded and showed that it leads.
        let only_waits = |state: &PollState| {
            state.failures == 0 && state.answer.as_deref().and_then(leading_token).is_some()
        };
        let is_expired = |leader: &mut Leader| {
            leader.expires <= now && !self.agents.get(&leader.uid).is_some_and(only_waits)
        };
        self.leaders
            .extract_if(|_, leader| is_expired(leader))
            .map(|(cluster, _)| cluster)
            .collect()
    }

    /// Returns the last answer of the agent that leads.
    #[must_use]
    pub fn leader(&self, cluster: &ClusterKey) -> Option<Arc<AgentStatus>> {
        self.leaders
            .get(cluster)
            .map(|leader| leader.answer.clone())
    }

    /// Returns the result for the pod `uid`, if its agent is polled and has answered or is unreachable.
    #[must_use]
    pub fn result(&self, uid: &str) -> Option<PollResult> {
        self.agents.get(uid)?.result()
    }
}

/// Returns the pod that leads according to this agent.
fn known_leader(state: &PollState) -> Option<(ClusterKey, String)> {
    let leader = state.answer.as_ref()?.election.as_ref()?.leader.clone()?;
    Some((state.target.cluster.clone(), leader))
}

pub(super) fn leading_token(status: &AgentStatus) -> Option<u64> {
    status
        .election
        .as_ref()
        .filter(|election| election.leading)
        .map(|election| election.token.unwrap_or_default())
}

/// Returns the part of an answer whose changes trigger a reconciliation. The rest changes with every tick.
fn significant_part(status: &AgentStatus) -> AgentStatus {
    let mut part = status.clone();
    // A schedule counts as changed when the leader first reports it, after its first run, and when a request proceeds.
    for schedule in part.all_schedules_mut() {
        schedule.results.retain(FinishedRun::is_manual);
        *schedule = ScheduleStatus {
            created: schedule.created,
            requests: schedule.requests.take(),
            results: std::mem::take(&mut schedule.results),
            name: std::mem::take(&mut schedule.name),
            done: schedule.done.min(1),
            next: schedule.next.and(Some(Timestamp::UNIX_EPOCH)),
            ..ScheduleStatus::default()
        };
    }
    // Other agents report the token that they see, and it grows all the time. Only the leader's own token matters.
    if let Some(election) = &mut part.election
        && !election.leading
    {
        election.token = None;
    }
    if let Some(guard) = &mut part.guard {
        guard.trimmed = 0;
    }

    // Ignore the messages of problems, because counts or durations in them change all the time. The next write of the
    // status includes them anyway. Keep the messages of the leader's duties and of progress steps: they name a job or a
    // startup, and the status should show a new name at once.
    for problem in &mut part.problems {
        if problem.reason.source() != Source::Leader && !problem.reason.has(Trait::Progress) {
            problem.message = Message::default();
        }
    }
    for master in part
        .election
        .iter_mut()
        .flat_map(|election| &mut election.masters)
    {
        if let Some(problem) = &mut master.problem {
            problem.message = Message::default();
        }
    }
    for progress in &mut part.moves {
        progress.moved = 0;
        progress.left = 0;
        if let Some(details) = &mut progress.details {
            *details = MoveDetails::default();
        }
    }
    for progress in &mut part.switchovers {
        progress.copied = 0;
    }
    for task in &mut part.startups {
        task.start = None;
        task.deadline = None;
    }
    part
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use cabloy_model::{
        problem::ProblemKind,
        reports::{agent_problem::Problem, agent_status::ElectionStatus},
    };

    use std::net::SocketAddr;

    use super::*;

    fn target(namespace: &str, number: usize, revision: &str) -> Target {
        Target {
            uid: format!("{number:08x}"),
            name: format!("web-{number}"),
            cluster: (namespace.to_owned(), "shop".to_owned()),
            group: (revision.to_owned(), true),
            address: SocketAddr::from(([127, 0, 0, 1], 7070)),
        }
    }

    fn targets(namespace: &str, count: usize) -> Vec<Target> {
        (0..count)
            .map(|number| target(namespace, number, "a"))
            .collect()
    }

    fn answer(leading: bool, token: u64, leader: &str) -> AgentStatus {
        let leader = Some(leader.to_owned());
        let election = ElectionStatus {
            leading,
            token: Some(token),
            leader,
            ..ElectionStatus::default()
        };
        AgentStatus {
            election: Some(election),
            ..AgentStatus::default()
        }
    }

    /// Polls every half second for `duration`, and returns the number of polls.
    fn poll(
        queue: &mut PollQueue,
        start: Instant,
        duration: Duration,
        mut agent: impl FnMut(&Target) -> Result<AgentStatus, String>,
    ) -> usize {
        let mut polls = 0;
        for step in 0..duration.as_millis() / 500 {
            let now = start + Duration::from_millis(500) * u32::try_from(step).unwrap();
            for target in queue.take_due(now) {
                polls += 1;
                queue.record(&target, agent(&target), now, 1.0);
            }
        }
        polls
    }

    #[test]
    fn a_pod_that_becomes_ready_is_polled_at_once() {
        let mut queue = PollQueue::default();
        let now = Instant::now();
        let ready = target("shop", 1, "a");
        let group = (ready.group.0.clone(), false);
        let starting = Target {
            group,
            ..ready.clone()
        };
        let mut polls = |target: &Target| {
            queue.select(vec![target.clone()], now);
            let due = queue.take_due(now);
            for target in &due {
                queue.record(target, Ok(AgentStatus::default()), now, 1.0);
            }
            due.len()
        };
        assert_eq!(polls(&starting), 1);
        assert_eq!(polls(&starting), 0);
        assert_eq!(polls(&ready), 1);
        assert_eq!(polls(&ready), 0);
    }

    #[test]
    fn polling_does_not_grow_with_the_number_of_pods() {
        let minute = Duration::from_mins(1);
        let count = |pods: usize| {
            let mut queue = PollQueue::default();
            let now = Instant::now();
            queue.select(targets("prod", pods), now);
            poll(&mut queue, now, minute, |_| Ok(answer(false, 1, "web-0")))
        };
        assert_eq!(count(10_000), count(MAX_SAMPLE));
        assert_eq!(count(10_000), MAX_SAMPLE * 12, "20 agents each 5 s");
    }

    #[test]
    fn among_thousands_of_agents_followers_are_polled_less_often_until_their_leader_fails() {
        let mut all: Vec<_> = (0..4_000).map(|number| target("", number, "a")).collect();
        for (number, target) in all.iter_mut().enumerate() {
            target.cluster.0 = (number / 10).to_string();
        }
        let is_first = |target: &Target| target.name.ends_with('0');
        let healthy = |target: &Target| Ok(answer(is_first(target), 1, "a pod"));
        let mut queue = PollQueue::default();
        let start = Instant::now();
        let minute = Duration::from_mins(1);
        queue.select(all, start);
        poll(&mut queue, start, minute, healthy);
        let polls = poll(&mut queue, start + minute, minute, healthy);
        assert_eq!(
            polls,
            400 * 12 + 3_600 * 5,
            "leaders each 5 s, followers each 12 s"
        );

        // Without the failure of the leader, its successor could be found only after 12 s.
        let fails_over = |target: &Target| match target.name.as_str() {
            "web-0" => Err("no connection".to_owned()),
            "web-1" => Ok(answer(true, 2, "web-1")),
            _ => healthy(target),
        };
        let mut polled = 0;
        poll(&mut queue, start + minute * 2, IDLE_AFTER, |target| {
            polled += usize::from(target.name == "web-2");
            fails_over(target)
        });
        assert_eq!(polled, 3);
        let cluster = ("0".to_owned(), "shop".to_owned());
        assert_eq!(queue.leaders[&cluster].pod, "web-1");
    }

    #[test]
    fn the_leader_and_pods_of_each_group_are_polled() {
        let mut queue = PollQueue::default();
        let now = Instant::now();
        let mut pods = targets("prod", 10_000);
        pods[9_998].group = ("b".into(), true);
        pods[9_999].group = ("a".into(), false);
        queue.select(pods.clone(), now);
        let polled =
            |queue: &PollQueue, number: usize| queue.agents.contains_key(&pods[number].uid);
        assert!(polled(&queue, 9_998) && polled(&queue, 9_999));
        assert!(!polled(&queue, 5_000));
        queue.record(&pods[0], Ok(answer(false, 1, "web-5000")), now, 1.0);
        queue.select(pods.clone(), now);
        assert!(polled(&queue, 5_000), "an agent named it as the leader");
        assert_eq!(queue.agents.len(), MAX_SAMPLE);
    }

    #[test]
    fn an_agent_is_unreachable_after_three_failures_in_a_row_and_then_polled_less_often() {
        let mut queue = PollQueue::default();
        let now = Instant::now();
        let pod = target("prod", 0, "a");
        queue.select(vec![pod.clone()], now);
        assert!(queue.record(&pod, Ok(answer(true, 1, "web-0")), now, 1.0));
        let fail =
            |queue: &mut PollQueue| queue.record(&pod, Err("no connection".into()), now, 1.0);
        assert!(
            !fail(&mut queue) && !fail(&mut queue),
            "this is no change yet"
        );
        assert!(
            matches!(queue.result(&pod.uid), Some(PollResult::Answered(_))),
            "the last answer is kept"
        );
        assert!(fail(&mut queue));
        assert_eq!(
            queue.result(&pod.uid),
            Some(PollResult::Failed("no connection".into()))
        );
        assert!(!fail(&mut queue), "it is reported once");
        let day = Duration::from_hours(24);
        let polls = poll(&mut queue, now, day, |_| Err("no connection".into()));
        assert!(polls < 730, "{polls}: each two minutes");
    }

    #[test]
    fn a_leader_counts_as_gone_only_after_a_poll_of_it_has_failed() {
        let mut queue = PollQueue::default();
        let now = Instant::now();
        let pods = targets("prod", 20);
        queue.select(pods.clone(), now);
        assert_eq!(queue.take_due(now).len(), 20);
        assert!(queue.take_due(now).is_empty(), "until one of them is done");
        queue.record(&pods[0], Ok(answer(true, 3, "web-0")), now, 1.0);
        let later = now + LEADER_TIMEOUT * 3;
        assert_matches!(queue.expire_leaders(later)[..], []);
        queue.record(&pods[0], Err("no answer".to_owned()), later, 1.0);
        assert_eq!(queue.expire_leaders(later), [pods[0].cluster.clone()]);
    }

    #[test]
    fn a_leader_counts_until_another_one_leads_or_it_stops_answering() {
        let mut queue = PollQueue::default();
        let now = Instant::now();
        let pods = targets("prod", 2);
        let cluster = pods[0].cluster.clone();
        let token = |queue: &PollQueue| {
            queue
                .leader(&cluster)
                .and_then(|leader| leading_token(&leader))
        };
        queue.select(pods.clone(), now);
        assert!(queue.record(&pods[0], Ok(answer(true, 3, "web-0")), now, 1.0));
        queue.select(vec![pods[1].clone()], now);
        assert_eq!(
            token(&queue),
            Some(3),
            "its pod has gone, and the next leader is not known yet"
        );
        assert!(queue.record(&pods[1], Ok(answer(true, 4, "web-1")), now, 1.0));
        queue.select(pods.clone(), now);
        queue.record(&pods[0], Ok(answer(true, 3, "web-0")), now, 1.0);
        assert_eq!(token(&queue), Some(4), "a former leader has a lower token");
        assert_matches!(queue.expire_leaders(now + LEADER_TIMEOUT / 2)[..], []);
        queue.record(&pods[1], Ok(answer(false, 4, "web-1")), now, 1.0);
        assert_eq!(token(&queue), Some(4), "it has resigned just now");
        assert_eq!(
            queue.expire_leaders(now + HANDOVER_TIMEOUT),
            std::slice::from_ref(&cluster)
        );
        assert_eq!(token(&queue), None);
    }

    #[test]
    fn messages_that_measure_time_are_no_change() {
        let mut queue = PollQueue::default();
        let now = Instant::now();
        let pod = target("prod", 0, "a");
        queue.select(vec![pod.clone()], now);
        let mut lost = |seconds: u32| {
            let message = format!("was emptied {seconds} s ago");
            let problem = Problem {
                reason: ProblemKind::LostMemory,
                message: message.into(),
                path: None,
            };
            let status = AgentStatus {
                problems: vec![problem],
                ..answer(false, 1, "web-1")
            };
            queue.record(&pod, Ok(status), now, 1.0)
        };
        assert!(lost(1));
        assert!(!lost(6));
    }

    #[test]
    fn a_new_leader_triggers_a_reconciliation_and_a_seen_token_does_not() {
        let mut queue = PollQueue::default();
        let now = Instant::now();
        let pod = target("prod", 0, "a");
        queue.select(vec![pod.clone()], now);
        let mut record = |status: AgentStatus| queue.record(&pod, Ok(status), now, 1.0);
        assert!(record(answer(false, 1, "web-1")));
        assert!(!record(answer(false, 2, "web-1")));
        assert!(record(answer(true, 3, "web-0")));
    }
}
