-- Returns the values and remaining times to live of the first of KEYS, and an empty text for a big one. A missing key
-- has the type "none". ARGV has the maximum size of a reply, and the size that the agent adds for each line of one.
local room, line_cost = tonumber(ARGV[1]) - 2 * BUDGET, tonumber(ARGV[2])

---@param snapshot string
---@return boolean
local function fits(snapshot)
  if #snapshot * (1 + line_cost) <= room then
    return true
  end
  return #snapshot <= room and #snapshot + line_cost * select(2, string.gsub(snapshot, '\n', '')) <= room
end

local snapshots, spent = {}, 0
for i, key in ipairs(KEYS) do
  local value = read(key)
  if not value then
    -- Streams and types of modules. Only a server of the same or a later version restores them.
    value = redis.call('EXISTS', key) == 1 and {'dump', redis.call('DUMP', key)} or {'none', ''}
  end
  snapshots[i] = value[2] and pack(key, value) or ''
  spent = spent + cost(value) + #snapshots[i]
  if not fits(snapshots[i]) then
    -- A dump has no pieces.
    snapshots[i] = value[1] == 'dump' and pack(key, {'oversized'}) or ''
  end
  if spent >= BUDGET then
    break
  end
end
return snapshots
