//! Reads `agent.json` and `leader.json` part by part, so that one unusable part does not stop the others.
//!
//! A part is unusable if a person has made a mistake, or if only newer agents understand it.

use std::collections::BTreeMap;
use std::sync::Arc;

use cabloy_model::{
    enums::{Gate, Method, StartupRun},
    files::{
        agent_config::{
            AgentFile, LeaderFile, Startup,
            history::RunHistory,
            target::{HttpTarget, Target},
        },
        format,
    },
    names::{AGENT_FILE, LEADER_FILE},
    problem::ProblemKind,
    reports::agent_problem::Problem,
    retry::Retry,
    syntax::digest,
    task_id::TaskId,
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::problem;
use super::validation::{Part, check};

/// Usable parts of the files, and the problems of the others.
#[derive(Clone, Debug)]
pub(super) struct Parts {
    pub(super) file: Arc<AgentFile>,
    pub(super) problems: Vec<Problem>,
    /// Whether a problem concerns the whole file, so that nothing can run.
    pub(super) is_fatal: bool,
}

/// The parts that were read last, with the hash of their texts. The files are read often, and seldom change.
#[derive(Debug, Default)]
pub(in crate::config) struct PartsCache(Option<(u128, Parts)>);

impl PartsCache {
    pub(super) fn read(&mut self, agent: &str, leader: Option<&str>) -> Result<Parts, Problem> {
        let texts: Vec<_> = [agent]
            .into_iter()
            .chain(leader)
            .map(str::as_bytes)
            .collect();
        let hash = digest::number(&texts);
        let parts = match self.0.take() {
            Some((known, parts)) if known == hash => parts,
            _ => read(agent, leader)?,
        };
        self.0 = Some((hash, parts.clone()));
        Ok(parts)
    }
}

/// Reads and checks the files.
///
/// # Errors
/// Fields that all parts need cannot be read.
fn read(agent: &str, leader: Option<&str>) -> Result<Parts, Problem> {
    let mut errors = Vec::new();
    // Most files have no unusable part, and need no copy as a `Value`.
    let mut file = match serde_json::from_str(agent) {
        Ok(file) => file,
        Err(_) => agent_file(agent, &mut errors).map_err(|error| invalid(error, AGENT_FILE))?,
    };
    let mut problems = Vec::new();
    if let Some(leader) = leader {
        let leader = leader_file(leader, &mut problems);
        file = file.join(leader.map_err(|error| invalid(error, LEADER_FILE))?);
    }
    errors.extend(check(&file));
    let mut unusable = BTreeMap::new();
    for (part, message) in errors {
        problems.push(invalid(&message, AGENT_FILE));
        unusable.entry(part).or_insert(message);
    }
    let is_fatal = unusable.contains_key(&Part::Whole);
    for (part, message) in unusable {
        leave_out(&mut file, part, &message);
    }
    file.schedules.shrink_to_fit();
    Ok(Parts {
        file: Arc::new(file),
        problems,
        is_fatal,
    })
}

fn invalid(error: impl std::fmt::Display, file: &str) -> Problem {
    problem(ProblemKind::InvalidFile, error.to_string(), file)
}

fn leave_out(file: &mut AgentFile, part: Part, message: &str) {
    match part {
        Part::Whole => {}
        Part::Tracing => file.tracing = None,
        Part::Guard => file.guard = None,
        Part::History => file.history = RunHistory::default(),
        Part::Queues => file.queues = None,
        Part::RedisLoad => file.redis_load = None,
        Part::Notifications => file.notifications = None,
        Part::Schedule(name) => {
            file.schedules.retain(|schedule| schedule.name != name);
            file.unusable_schedules.insert(name);
        }
        // The task stays, because the pod and other tasks wait for it.
        Part::Startup(name) => {
            for task in file.startups.iter_mut().filter(|task| task.name == name) {
                task.unusable = Some(message.to_owned());
            }
        }
    }
}

/// Parses `agent.json` without its optional parts, and then each part by itself. Adds their errors to `errors`.
fn agent_file(text: &str, errors: &mut Vec<(Part, String)>) -> serde_json::Result<AgentFile> {
    let mut json = format::json(text)?;
    let schedules = take_list(&mut json, "schedules");
    let startups = take_list(&mut json, "startups");
    let moves = take_list(&mut json, "moves");
    let mut take = |field: &str| json.as_object_mut()?.remove(field);
    let tracing = take("tracing");
    let guard = take("guard");
    let history = take("history");
    let notifications = take("notifications");
    let queues = take("queues");
    let load = take("redisLoad");
    let mut file: AgentFile = serde_json::from_value(json)?;

    file.redis_load = optional_part(load, Part::RedisLoad, "redisLoad", errors);
    let history = history.and_then(|json| part(&json, Part::History, "history", errors));
    file.history = history.unwrap_or_default();
    file.queues = optional_part(queues, Part::Queues, "queues", errors);
    file.notifications = optional_part(notifications, Part::Notifications, "notifications", errors);
    file.tracing = optional_part(tracing, Part::Tracing, "tracing", errors);
    file.guard = optional_part(guard, Part::Guard, "guard", errors);
    file.moves = serde_json::from_value(moves.into())?;
    for schedule in &schedules {
        let name = name(schedule);
        let field = TaskId::parse(&name).path();
        file.schedules
            .extend(part(schedule, Part::Schedule(name), &field, errors));
    }
    for task in &startups {
        let field = TaskId::Startup(&name(task)).path();
        let read = part(task, Part::Startup(name(task)), &field, errors);
        file.startups
            .push(read.unwrap_or_else(|| placeholder_task(task)));
    }
    Ok(file)
}

fn leader_file(text: &str, problems: &mut Vec<Problem>) -> serde_json::Result<LeaderFile> {
    let mut json = format::json(text)?;
    let moves = take_list(&mut json, "moves");
    let mut file: LeaderFile = serde_json::from_value(json)?;
    for (index, json) in moves.into_iter().enumerate() {
        match serde_json::from_value(json) {
            Ok(role_move) => file.moves.push(role_move),
            Err(error) => problems.push(invalid(format!("moves[{index}]: {error}"), LEADER_FILE)),
        }
    }
    Ok(file)
}

/// Takes the items out of a list. Any other value stays, so that the file is refused.
fn take_list(json: &mut Value, field: &str) -> Vec<Value> {
    json.get_mut(field)
        .and_then(Value::as_array_mut)
        .map_or_default(std::mem::take)
}

/// Parses a part that may be absent or `null`.
fn optional_part<T: DeserializeOwned>(
    json: Option<Value>,
    which: Part,
    field: &str,
    errors: &mut Vec<(Part, String)>,
) -> Option<T> {
    part::<Option<T>>(&json?, which, field, errors).flatten()
}

/// Parses a part. If it is unusable, adds its error to `errors`.
fn part<T: DeserializeOwned>(
    json: &Value,
    part: Part,
    field: &str,
    errors: &mut Vec<(Part, String)>,
) -> Option<T> {
    match T::deserialize(json) {
        Ok(value) => Some(value),
        Err(error) => {
            errors.push((part, format!("{field}: {error}")));
            None
        }
    }
}

fn name(json: &Value) -> String {
    json["name"].as_str().unwrap_or("unnamed").to_owned()
}

/// Returns a task that stands for an unreadable one. It never runs. If its gate is unreadable too, the pod waits.
fn placeholder_task(task: &Value) -> Startup {
    Startup {
        name: name(task),
        // A task that runs once per pod belongs to every pod, even if no revision lists it.
        run: serde_json::from_value(task["run"].clone()).unwrap_or(StartupRun::OncePerPod),
        after: Vec::new(),
        gate: gate(task),
        timeout_ms: 1,
        default_timeout_ms: None,
        block_key: None,
        retry: Retry::STARTUP,
        target: Target::Http(HttpTarget {
            path: "/".to_owned(),
            method: Method::Post,
            body: None,
            idempotent: false,
            headers: Vec::new(),
        }),
        has_default_retry: false,
        unusable: None,
    }
}

fn gate(task: &Value) -> Gate {
    serde_json::from_value(task["gate"].clone()).unwrap_or(Gate::Ready)
}

/// Returns why a pod must wait although nothing of its `agent.json` can run: the file names a task that pods wait for,
/// or it is too broken to tell.
pub(super) fn blocked_gate(agent: &str) -> Option<Problem> {
    let json = format::json(agent);
    let subject = match json.as_ref().map(|json| &json["startups"]) {
        Ok(Value::Null) => return None,
        Ok(Value::Array(tasks)) => {
            let task = tasks.iter().find(|task| gate(task) == Gate::Ready)?;
            format!("startup task {}", name(task))
        }
        Ok(_) | Err(_) => "the startup tasks".to_owned(),
    };
    let message = format!("{subject} cannot run until the agent can use its files");
    Some(problem(ProblemKind::StartupFailed, message, "startups"))
}
