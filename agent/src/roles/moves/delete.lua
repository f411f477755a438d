-- Deletes copies whose originals the app has deleted on the other server, such as the session of a user who logged out.
-- Deletes their records too, because the app may set the same value again. Returns the copies that this script has no
-- time for, with their stored digests.
--   KEYS  the records of records.lua
--   ARGV  keys that no longer exist on the other server
local big, spent = {}, 0
for _, key in ipairs(ARGV) do
  local last, expiry = read_record(key)
  -- An expired original says nothing: the app may have extended the copy.
  local is_deleted = last and not has_expired(expiry) and redis.call('EXISTS', key) == 1
  local value = is_deleted and spent < BUDGET and read(key)
  if is_deleted and not (value and value[2]) then
    table.insert(big, {key, last})
  else
    spent = spent + (value and cost(value) or 0)
    if value and has_digest(value, last) then
      redis.call('UNLINK', key)
    end
    redis.call('HDEL', records, key)
  end
end
return big
