-- Gives failed jobs one more attempt, as `Job.retry` of BullMQ does. Returns their number.
--   ARGV  start of the queue's keys, last time of a failure in ms, whether workers wait for a marker, and the ids
---@diagnostic disable: undefined-global
---@type string, string, string
local root, last, has_marker = ARGV[1], ARGV[2], ARGV[3]
local failed, meta = root .. 'failed', root .. 'meta'
local is_paused = redis.call('HEXISTS', meta, 'paused') == 1
local list = is_paused and has_paused_list(meta, root .. 'paused') and root .. 'paused' or root .. 'wait'

-- Bull has no events, and counts.lua knows its queues by that.
local has_events = redis.call('EXISTS', root .. 'events') == 1

--- Adds a job to the list in the order of priorities, as Bull and BullMQ up to 3 do.
---@param id string
---@param priority number
local function insert_by_priority(id, priority)
  redis.call('ZADD', root .. 'priority', priority, id)
  local ahead = redis.call('ZCOUNT', root .. 'priority', 0, priority) - 1
  local last_ahead = redis.call('LINDEX', list, redis.call('LLEN', list) - ahead)
  if last_ahead then
    redis.call('LINSERT', list, 'BEFORE', last_ahead, id)
  else
    redis.call('RPUSH', list, id)
  end
end

--- Puts a job behind the waiting ones of its priority.
---@param id string
local function enqueue(id)
  -- Only BullMQ 5 and later count the starts in `ats`. BullMQ 3 and 4 differ only in their keys.
  local fields = redis.call('HMGET', root .. id, 'priority', 'ats')
  local priority = tonumber(fields[1]) or 0
  if priority == 0 then
    redis.call('LPUSH', list, id)
  elseif fields[2] or redis.call('EXISTS', root .. 'prioritized') == 1 then
    local number = redis.call('INCR', root .. 'pc')
    redis.call('ZADD', root .. 'prioritized', priority * 0x100000000 + number % 0x100000000, id)
  elseif has_marker ~= '1' or not has_events or redis.call('EXISTS', root .. 'priority') == 1 then
    insert_by_priority(id, priority)
  else
    redis.call('LPUSH', list, id)
  end
end

--- Lets the parent of a job wait for it again.
---@param job string
local function restore_dependency(job)
  local parent = redis.call('HGET', job, 'parentKey')
  if parent and redis.call('ZREM', parent .. ':unsuccessful', job) + redis.call('HDEL', parent .. ':failed', job) > 0
  then
    redis.call('SADD', parent .. ':dependencies', job)
  end
end

---@param id string
local function retry(id)
  local job = root .. id
  -- A parent would run without the results of its open children. The last of them moves it on.
  local state = redis.call('EXISTS', job .. ':dependencies') == 1 and 'waiting-children' or 'waiting'
  if has_events then redis.call('XADD', root .. 'events', '*', 'event', state, 'jobId', id, 'prev', 'failed') end
  if state == 'waiting' then
    enqueue(id)
  else
    redis.call('ZADD', root .. state, last, id)
  end
  redis.call('ZREM', failed, id)
  -- It would fail at its next stall anyway. Its former stalls must cause no new warning.
  if redis.call('HGET', job, 'failedReason') == 'job stalled more than allowable limit' then raise_stalls(job) end
  -- Some versions of BullMQ 5 keep the field `defa` of cancel.lua, and would fail the job again without a start.
  redis.call('HDEL', job, 'finishedOn', 'processedOn', 'failedReason', 'defa')
end

-- Redis does not roll back, so a missing permission must show before a job is in two places.
redis.call('ZREM', failed, '')
local selected = {}
for index = 4, #ARGV do
  local id = ARGV[index]
  local at = tonumber(redis.call('ZSCORE', failed, id))
  if at and at <= tonumber(last) then
    -- This comes first for all jobs, because a parent may have failed in the same millisecond as its child.
    restore_dependency(root .. id)
    table.insert(selected, id)
  end
end
for _, id in ipairs(selected) do
  retry(id)
end
if #selected > 0 and has_marker == '1' and not is_paused then redis.call('ZADD', root .. 'marker', 0, '0') end
return #selected
