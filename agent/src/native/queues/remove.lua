-- Deletes failed jobs. Returns the numbers of deleted and of skipped jobs.
--   ARGV  start of the queue's keys, last time of a failure in ms, and the ids
---@diagnostic disable: undefined-global
---@type string, string
local root, last = ARGV[1], ARGV[2]
local failed = root .. 'failed'

--- Number of children above which a parent stays without a look at them, so that the script remains short.
local MAX_CHILDREN = 100

--- A child cannot finish without its failed parent. One that has failed too needs it no longer.
---@param job string
---@return boolean
local function has_open_child(job)
  if redis.call('SCARD', job .. ':dependencies') > MAX_CHILDREN then return true end
  for _, child in ipairs(redis.call('SMEMBERS', job .. ':dependencies')) do
    local fields = redis.pcall('HMGET', child, 'timestamp', 'finishedOn')
    if fields.err or (fields[1] and not fields[2]) then return true end
  end
  return false
end

--- Until its time ends, this key would make BullMQ drop new jobs as duplicates of the removed one.
---@param id string
local function end_deduplication(id)
  local name = redis.call('HMGET', root .. id, 'deid')[1]
  if name and redis.call('GET', root .. 'de:' .. name) == id then redis.call('DEL', root .. 'de:' .. name) end
end

--- Whether a flow or a schedule would change without this job.
---@param id string
---@return boolean
local function is_needed(id)
  local job = root .. id
  local fields = redis.call('HMGET', job, 'parentKey', 'rjk')
  local parent, schedule = fields[1], fields[2]
  -- A parent waits for its failed child. If it has failed with it, they can be retried only together.
  if parent and redis.pcall('EXISTS', parent .. ':dependencies', parent .. ':unsuccessful') ~= 0 then return true end
  if has_open_child(job) then return true end
  -- The newest job of a schedule has its options, and counts its runs.
  local tick = schedule and tonumber(redis.call('ZSCORE', root .. 'repeat', schedule))
  return tick and tick == tonumber(string.match(id, ':(%d+)$')) or false
end

local deleted, skipped = 0, 0
for index = 3, #ARGV do
  local id = ARGV[index]
  local at = tonumber(redis.call('ZSCORE', failed, id))
  local is_selected = at and at <= tonumber(last)
  if is_selected and is_needed(id) then
    skipped = skipped + 1
  elseif is_selected then
    -- Redis does not roll back, so a missing permission must show before the job has lost its data.
    redis.call('ZREM', failed, '')
    end_deduplication(id)
    delete_job(root .. id)
    redis.call('ZREM', failed, id)
    deleted = deleted + 1
    -- Without this event, the last one would be a failure, and counts.lua would report the queue as failing.
    if redis.call('EXISTS', failed) == 0 and redis.call('EXISTS', root .. 'events') == 1 then
      redis.call('XADD', root .. 'events', '*', 'event', 'removed', 'jobId', id, 'prev', 'failed', 'last', '1')
    end
  end
end
return {deleted, skipped}
