-- Writes copies of another server's keys, unless the app has changed them here. Returns how many keys the move has
-- copied so far, the keys that are too big for a script, and whether a key waits for free memory.
--   KEYS  the records of records.lua, state of the move
--   ARGV  time to keep the records in ms, 1 if there is room for further keys, and the keys with their results of read.lua
local has_room, new, big, waits = ARGV[2] == '1', 0, {}, 0

local function copy(key, value, ttl, value_here, ttls)
  local last, expiry = read_record(key)
  local there, here = digest(value), value_here and digest(value_here)
  if last ~= there and last ~= here then
    -- The record may have an earlier form of the digest.
    last = has_digest(value, last) and there or (here and has_digest(value_here, last) and here) or last
  end
  if needs_value(KEYS[2], key, ttl, there, here, last, expiry) then
    write(key, value)
    if expire_fields(key, ttls) then
      set_ttl(key, ttl)
      write_record(key, there, ttl)
      new = new + (last and 0 or 1)
    else
      -- The agent tries it again as a big key, and names it.
      redis.call('UNLINK', key)
      redis.call('HDEL', records, key)
      table.insert(big, key)
    end
  end
end

-- A full server refuses this before any key is touched.
redis.call('HINCRBY', KEYS[2], 'moved', 0)
-- The keys here may be much bigger than their originals.
local spent = 0
for i = 3, #ARGV, 2 do
  local key = ARGV[i]
  local is_left_out = ARGV[i + 1] == '' or spent >= BUDGET
  local here = not is_left_out and read(key) or nil
  if not has_room and not read_record(key) then
    waits = 1
  elseif is_left_out or (here and not here[2]) then
    table.insert(big, key)
  else
    spent = spent + (here and cost(here) or 0)
    local value, ttl, ttls = unpack(cmsgpack.unpack(ARGV[i + 1]))
    copy(key, value, ttl, here, ttls)
  end
end
redis.call('PEXPIRE', records, ARGV[1])
return {redis.call('HINCRBY', KEYS[2], 'moved', new), big, waits}
