//! Native schedules of a Vona app as `BullMQ` 5 stores them. Writing them directly is much quicker than an app.

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::redis::Redis;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::harness::Stage;

/// Start of the keys of the first tenant's schedules.
pub const QUEUE: &str = "bull_shop:queue:t0||a-schedule.queue.schedule:";

/// Name of the first schedule.
pub const TASK: &str = "app/shop-report.task1";

/// ARGV: first tenant, last tenant, schedules of each, bytes of further data in each job.
const ADD_SCHEDULES: &str = "
local tick = string.format('%d', (redis.call('TIME')[1] + 9000000) * 1000)
for number = ARGV[1], ARGV[2] do
  local tenant = 't' .. number
  local root = 'bull_shop:queue:' .. tenant .. '||a-schedule.queue.schedule:'
  redis.call('SET', root .. 'id', ARGV[3])
  for task = 1, ARGV[3] do
    local name, short, pattern = tenant .. '.shop-report.schedule.task' .. task, 'shop-report:task' .. task, '0 3 1 6 *'
    local id = 'repeat:' .. name .. ':' .. tick
    local data = cjson.encode({queueName = 'a-schedule:schedule', data = {scheduleName = short, more = string.rep('x', ARGV[4])},
      options = {dbInfo = {level = 1}, instanceName = tenant, queueNameSub = short, jobOptions = {['repeat'] = {pattern = pattern}}}})
    local options = cjson.encode({repeatJobKey = name, jobId = id, ['repeat'] = {pattern = pattern, count = 1}})
    redis.call('HSET', root .. id, 'name', name, 'data', data, 'opts', options, 'rjk', name)
    redis.call('HSET', root .. 'repeat:' .. name, 'name', name, 'pattern', pattern)
    redis.call('ZADD', root .. 'repeat', tick, name)
    redis.call('ZADD', root .. 'delayed', tick * 4096, id)
  end
end";

/// ARGV: start of the queue's keys, tick, text of the error, number of its repetitions.
const FAIL_TICK: &str = "
local root, id, reason = ARGV[1], 'repeat:t0.shop-report.schedule.task1:' .. ARGV[2], string.rep(ARGV[3], ARGV[4])
redis.call('XADD', root .. 'events', '*', 'event', 'active', 'jobId', id)
local position = redis.call('XADD', root .. 'events', '*', 'event', 'failed', 'jobId', id, 'failedReason', reason)
redis.call('HSET', root .. id, 'failedReason', reason)
redis.call('ZADD', root .. 'failed', string.match(position, '^%d+'), id)";

/// Lets the agents of a stage guard and count the queues on their master.
pub fn guard(stage: &Stage) -> &Redis {
    let redis = &stage.redis[0];
    stage.files.role(
        "queue",
        &json!({"host": "127.0.0.1", "port": redis.addr().port(), "db": 0}),
    );
    stage.files.edit(|file| {
        let prefix = "bull_shop:queue";
        let flags = json!({"role": "queue", "keys": "none:*:startupDebounce:*"});
        file["app"]["framework"] = json!("vona");
        file["guard"] = json!({"role": "queue", "prefix": prefix, "queue": "||a-schedule.queue.schedule", "startups": flags});
        file["queues"] = json!({"role": "queue", "prefix": prefix});
    });
    redis
}

/// Starts a move of the queues. Agents that start from now on are those of new pods.
pub fn start_move(stage: &Stage, from: &Value, to: &Value) {
    stage.files.role("queue", to);
    let id = Timestamp::now().as_second();
    let data = json!({"jobs": {"prefix": "bull_shop:queue"}});
    let role_move =
        json!({"id": id, "role": "queue", "data": data, "from": from, "to": to, "rolling": true});
    stage.files.edit(|file| file["moves"] = json!([role_move]));
}

/// Adds `each` schedules per tenant, each with `data_bytes` of job data. Their next tick is months away.
pub fn add_schedules(redis: &Redis, tenants: usize, each: usize, data_bytes: usize) {
    for first in (0..tenants).step_by(100) {
        let [first, last, each, data] = [first, tenants.min(first + 100) - 1, each, data_bytes]
            .map(|number| number.to_string());
        let () = redis.run(&["EVAL", ADD_SCHEDULES, "0", &first, &last, &each, &data]);
    }
}

/// Records a failed tick of the first schedule. Its error repeats `text`.
pub fn fail_tick(redis: &Redis, tick: usize, text: &str, repetitions: usize) {
    let () = redis.run(&[
        "EVAL",
        FAIL_TICK,
        "0",
        QUEUE,
        &tick.to_string(),
        text,
        &repetitions.to_string(),
    ]);
}

/// Records a successful tick of the first schedule.
pub fn complete_tick(redis: &Redis, tick: usize) {
    let id = format!("repeat:t0.shop-report.schedule.task1:{tick}");
    let events = format!("{QUEUE}events");
    let () = redis.run(&["XADD", &events, "*", "event", "completed", "jobId", &id]);
}

/// Returns the number of failed runs of the first schedule.
pub fn failures(status: &AgentStatus) -> u64 {
    status
        .all_schedules()
        .find(|schedule| schedule.name == TASK)
        .map_or(0, |schedule| schedule.failed)
}

/// Returns a problem of this kind.
pub fn problem(status: &AgentStatus, kind: ProblemKind) -> Option<&Problem> {
    status
        .problems
        .iter()
        .find(|problem| problem.reason == kind)
}
