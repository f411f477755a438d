-- Reads events of a queue of BullMQ, and cuts their texts. Returns 1 if more may follow, and for each event its
-- position, its kind, the id of its job, and the error, the result or the pod of the job.
--   KEYS  the events
--   ARGV  first position, maximum number of events, maximum bytes of each end of a text
---@diagnostic disable: undefined-global
local stream, from = KEYS[1], ARGV[1]
local count, max_text = assert(tonumber(ARGV[2])), assert(tonumber(ARGV[3]))

-- A script blocks all other clients, so it ends after it has read this many bytes.
local BUDGET = 4000000

local events, spent = {}, 0
while #events < count and spent < BUDGET do
  -- Redis copies each event into the script, and one may have many megabytes.
  local entry = redis.call('XRANGE', stream, from, '+', 'COUNT', 1)[1]
  if not entry then
    return {0, events}
  end
  local position, list = entry[1], entry[2]
  local fields = {}
  for index = 1, #list, 2 do
    fields[list[index]] = ends(list[index + 1], max_text)
    spent = spent + #list[index + 1]
  end
  local text = fields.failedReason or fields.returnvalue or fields.pod or ''
  events[#events + 1] = {position, fields.event or '', fields.jobId or '', text}
  local time, sequence = string.match(position, '^(%d+)-(%d+)$')
  from = string.format('%s-%d', time, tonumber(sequence) + 1)
end
return {1, events}
