-- Returns for each queue 0 if it has waiting, due or active jobs, 1 if it has failed or delayed ones, and otherwise 2.
--   ARGV  prefix of the keys, and the names of the queues
---@diagnostic disable: undefined-global
local clock = redis.call('TIME')
-- The score of a delayed job is its time in ms times 4096, plus a counter.
local due = string.format('%.0f', (clock[1] + 1) * 1000 * 4096)

---@param root string
---@return integer
local function urgency(root)
  if redis.call('EXISTS', root .. 'wait', root .. 'active', root .. 'prioritized') > 0 then return 0 end
  if redis.call('EXISTS', root .. 'failed', root .. 'delayed', root .. 'paused') == 0 then return 2 end
  return redis.pcall('ZCOUNT', root .. 'delayed', '-inf', due) == 0 and 1 or 0
end

local all = {}
for index = 2, #ARGV do
  all[#all + 1] = urgency(ARGV[1] .. ':' .. ARGV[index] .. ':')
end
return all
