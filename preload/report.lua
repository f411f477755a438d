-- Records the report of a process that borrows another server. Returns "committed", the ID of the current hold, or an
-- empty text. agent/src/roles/switchover/register.lua has the steps of the agents.
--   KEYS  the register, the changed keys, the deleted keys
--   ARGV  the member, the step (report, leave or bypass), the hold that the member confirms, its prefixes as a JSON
--         array of "<client> <prefix>", the number of deleted keys, these keys, and for each client its name, the
--         number of its changed keys, and these keys
local register, changed, deleted = KEYS[1], KEYS[2], KEYS[3]
local RETENTION_MS = 7 * 24 * 3600 * 1000
local member, step, confirmed = 'member:' .. ARGV[1], ARGV[2], ARGV[3]
local state = redis.call('HMGET', register, 'committed', 'tracked', 'hold', 'holdEnd')
local committed, tracked, hold, hold_end = unpack(state)
if committed then
  return 'committed'
end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
-- A full server lets a script continue after a write that needs no memory. The app must not stop for a full one.
redis.call('HDEL', register, member)
if step == 'report' then
  redis.call('HSET', register, member, string.format('%.0f %s', now, confirmed))
elseif step == 'bypass' then
  redis.call('HSET', register, 'bypassedBy', string.match(ARGV[1], '^%S*'))
end
if redis.call('PTTL', register) == -1 then
  redis.call('PEXPIRE', register, RETENTION_MS)
end

for _, prefix in ipairs(cjson.decode(ARGV[4])) do
  if redis.call('HSET', register, 'prefix:' .. prefix, 1) == 1 then
    -- The mover does not know these keys, so it must start again.
    redis.call('HDEL', register, 'mover', 'tracked', 'hold')
    tracked, hold = false, false
  end
end

-- This server may have a key from a backup or as a former replica. A user who signs out must not get it back.
local index = 6 + (tonumber(ARGV[5]) or 0)
for i = 6, index - 1 do
  -- The user may lack the right to this key here.
  if redis.pcall('EXISTS', ARGV[i]) == 1 then
    redis.call('HSET', deleted, ARGV[i], 1)
  end
end
if index > 6 then
  redis.call('PEXPIRE', deleted, RETENTION_MS)
end

while index < #ARGV do
  local client, count = ARGV[index], tonumber(ARGV[index + 1]) or 0
  -- Without a mover, no client is tracked. The next one copies all keys anyway.
  if tracked and string.find(tracked, ' ' .. client .. ' ', 1, true) then
    for i = index + 2, index + 1 + count do
      redis.call('ZADD', changed, 0, ARGV[i])
    end
  end
  index = index + 2 + count
end
return hold and now < tonumber(hold_end) and hold or ''
