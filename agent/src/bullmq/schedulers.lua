-- Returns the schedules of a BullMQ 5 queue: for each, its key with the timetable, and its next tick.
--   KEYS  repeat
--   ARGV  index of the last schedule
local rep = KEYS[1]
local schedules = redis.call('ZRANGE', rep, 0, ARGV[1], 'WITHSCORES')
for i = 1, #schedules, 2 do
  local fields = redis.call('HMGET', rep .. ':' .. schedules[i], 'endDate', 'tz', 'pattern', 'every')
  local times = (fields[1] or '') .. ':' .. (fields[2] or '') .. ':' .. (fields[3] or fields[4] or '')
  schedules[i] = schedules[i] .. ':' .. times
end
return schedules
