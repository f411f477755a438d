-- Removes the oldest jobs of a set, completed or failed, in one batch. Returns the numbers of removed and spared jobs.
--   KEYS  the set
--   ARGV  prefix of the queue's keys, number of jobs to keep, maximum number of jobs to remove, number of jobs that
--         earlier batches have spared

--- A parent waits for its failed child, and a child cannot finish without its failed parent.
---@param job string
---@return boolean
local function is_in_open_flow(job)
  local parent = redis.call('HMGET', job, 'parentKey')[1] or job
  return redis.pcall('EXISTS', job .. ':dependencies', parent .. ':dependencies') ~= 0
end

local set = KEYS[1]
local prefix, keep, batch, first = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
local surplus = math.min(redis.call('ZCARD', set) - keep - first, batch)
if surplus <= 0 then
  return {0, 0}
end
local spared = 0
for _, id in ipairs(redis.call('ZRANGE', set, first, first + surplus - 1)) do
  local job = prefix .. id
  if set == prefix .. 'failed' and is_in_open_flow(job) then
    spared = spared + 1
  else
    delete_job(job)
    redis.call('ZREMRANGEBYRANK', set, first + spared, first + spared)
  end
end
return {surplus - spared, spared}
