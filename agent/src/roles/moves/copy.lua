-- Writes copies of another server's keys, unless the app has changed them here. Returns how many keys the move has
-- copied so far, and the keys that are too big for a script.
--   KEYS  the copied keys with the digests of their values, state of the move
--   ARGV  time to keep the first of them in ms, and the keys with their results of read.lua
local copied, now, new, big = KEYS[1], clock(), 0, {}

local function copy(key, value, ttl, value_here, ttls)
  local last = string.match(redis.call('HGET', copied, key) or '', '^%S+')
  local there, here = digest(value), value_here and digest(value_here)
  -- If the app has deleted the last copy, only a newer value comes back.
  if here ~= there and not has_digest(value, last) and (not here or has_digest(value_here, last)) then
    write(key, value)
    expire_fields(key, ttls)
    here = there
    new = new + (last and 0 or 1)
  end
  if here == there then
    if ttl > redis.call('PTTL', key) then
      redis.call('PEXPIRE', key, ttl)
    end
    redis.call('HSET', copied, key, there .. ' ' .. string.format('%.0f', ttl > 0 and now + ttl or 0))
  end
end

-- A full server refuses this before any key is touched.
redis.call('HINCRBY', KEYS[2], 'moved', 0)
-- The keys here may be much bigger than their originals.
local spent = 0
for i = 2, #ARGV, 2 do
  local key = ARGV[i]
  local is_left_out = ARGV[i + 1] == '' or spent >= BUDGET
  local here = not is_left_out and read(key) or nil
  if is_left_out or (here and not here[2]) then
    table.insert(big, key)
  else
    spent = spent + (here and cost(here) or 0)
    local value, ttl, ttls = unpack(cmsgpack.unpack(ARGV[i + 1]))
    copy(key, value, ttl, here, ttls)
  end
end
redis.call('PEXPIRE', copied, ARGV[1])
return {redis.call('HINCRBY', KEYS[2], 'moved', new), big}
