-- Saves the state of the guard. If a leader with a higher token has written, changes nothing and returns that token.
-- Otherwise returns 0.
--   KEYS  the guard's state
--   ARGV  the leader's token, number of fields to write, the fields with their values, and the fields to delete
local guard = KEYS[1]
local token, count = ARGV[1], tonumber(ARGV[2])
local before = redis.call('HGET', guard, 'token')
if before and tonumber(before) > tonumber(token) then
  return tonumber(before)
end
redis.call('HSET', guard, 'token', token)
for field = 3, 2 + 2 * count, 2 do
  redis.call('HSET', guard, ARGV[field], ARGV[field + 1])
end
for field = 3 + 2 * count, #ARGV do
  redis.call('HDEL', guard, ARGV[field])
end
return 0
