-- Returns the id, the time of the failure, the name and the error of failed jobs. It never reads their data.
--   ARGV  start of the queue's keys, maximum length of each end of a text, and ranges of ranks, each as its first and
--         its last one. Rank 0 is the oldest failure.
---@diagnostic disable: undefined-global
---@type string
local root = ARGV[1]
local max_text = math.floor(tonumber(ARGV[2]) or 0)

-- A script blocks all other clients, so it ends after it has read this many bytes.
local BUDGET = 1000000

local jobs, spent = {}, 0
for range = 3, #ARGV, 2 do
  local members = redis.call('ZRANGE', root .. 'failed', ARGV[range], ARGV[range + 1], 'WITHSCORES')
  for index = 1, #members, 2 do
    local job = redis.pcall('HMGET', root .. members[index], 'name', 'failedReason')
    jobs[#jobs + 1] = {members[index], members[index + 1], ends(job[1], max_text), ends(job[2], max_text)}
    spent = spent + #(job[2] or '')
    if spent > BUDGET then return jobs end
  end
end
return jobs
