-- Deletes the oldest failed jobs, in one batch. Returns the numbers of deleted and of skipped jobs.
--   ARGV  start of the queue's keys, last time of a failure in ms, maximum number of jobs, number of jobs that earlier
--         batches have skipped, and perhaps the id of one job
---@diagnostic disable: undefined-global
---@type string, string, string, string, string?
local root, last, batch, first, only = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local failed = root .. 'failed'

--- Whether a flow or a schedule would change without this job.
---@param id string
---@return boolean
local function is_needed(id)
  local job = root .. id
  local fields = redis.call('HMGET', job, 'parentKey', 'rjk')
  local parent, schedule = fields[1], fields[2]
  -- A parent that has failed with its child can be retried only together with it.
  if is_in_open_flow(job) or (parent and redis.pcall('EXISTS', parent .. ':unsuccessful') ~= 0) then return true end
  -- The newest job of a schedule has its options, and counts its runs.
  local tick = schedule and tonumber(redis.call('ZSCORE', root .. 'repeat', schedule))
  return tick and tick == tonumber(string.match(id, ':(%d+)$')) or false
end

local deleted, skipped = 0, 0
for _, id in ipairs(only and {only} or redis.call('ZRANGE', failed, first, tonumber(first) + tonumber(batch) - 1)) do
  local at = tonumber(redis.call('ZSCORE', failed, id))
  if not at or at > tonumber(last) then break end
  if is_needed(id) then
    skipped = skipped + 1
  else
    -- Redis does not roll back, so a missing permission must show before the job has lost its data.
    redis.call('ZREM', failed, '')
    delete_job(root .. id)
    redis.call('ZREM', failed, id)
    deleted = deleted + 1
  end
end
return {deleted, skipped}
