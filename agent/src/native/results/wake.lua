-- Wakes a worker of BullMQ 2 for a due job. After a lost connection, a worker starts its whole wait again.
-- BullMQ 1 has the key `delay`, and knows no marker.
---@type string, string, string, string
local wait, active, delay, meta = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
if redis.call('EXISTS', wait, active, delay) == 0 and redis.call('HEXISTS', meta, 'paused') == 0 then
  redis.call('LPUSH', wait, 0)
end
