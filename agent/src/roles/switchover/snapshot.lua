-- Returns the values and remaining times to live of the first of KEYS, and an empty text for a big one. A missing key
-- has the type "none".
local snapshots, spent = {}, 0
for i, key in ipairs(KEYS) do
  local value = read(key)
  if not value then
    -- Streams and types of modules. Only a server of the same or a later version restores them.
    value = redis.call('EXISTS', key) == 1 and {'dump', redis.call('DUMP', key)} or {'none', ''}
  end
  snapshots[i] = value[2] and pack(key, value) or ''
  spent = spent + cost(value) + #snapshots[i]
  if spent >= BUDGET then
    break
  end
end
return snapshots
