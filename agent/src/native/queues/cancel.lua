-- Lets BullMQ itself fail a job that has stalled. It moves nothing and touches no lock, so it needs no rule for flows.
-- Returns 1, or 0 if the job has ended or has not stalled.
--   KEYS  the job
---@diagnostic disable: undefined-global
---@type string
local job = KEYS[1]
local fields = redis.pcall('HMGET', job, 'finishedOn', 'opts', 'stc', 'stalledCounter')
if fields.err or fields[1] or count_stalls(job, fields[3] or fields[4], false) == 0 then return 0 end

-- The job must stay in Redis, so that a person can retry it. Of two equal names in JSON, the last one counts. A parser
-- would round the long numbers of other options.
local options = string.match(fields[2] or '{}', '^{(.*)}$')
if options then
  local separator = options == '' and '' or ','
  redis.call('HSET', job, 'opts', '{' .. options .. separator .. '"removeOnFail":false}')
end

-- With this field, BullMQ 5 fails a job without another start. It also covers a repeated job, which has no limit there.
if raise_stalls(job) == 'stc' then redis.call('HSET', job, 'defa', 'job stalled more than allowable limit') end
return 1
