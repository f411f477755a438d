-- Returns the values and remaining times to live of the first of KEYS, and an empty text for a key that the agent must
-- copy in pieces. A missing key has the type "none".

-- The server would serve nobody while it dumps a larger key, and `pack` would probably refuse the result.
local MAX_DUMPED_BYTES = 16000000

-- Returns a small stream or a type of a module as one value, which needs the fewest commands and permissions.
---@param key string
---@return table?
local function dump(key)
  local usage = redis.pcall('MEMORY', 'USAGE', key)
  if type(usage) == 'number' and usage > MAX_DUMPED_BYTES then
    return nil
  end
  local content = redis.pcall('DUMP', key)
  return type(content) == 'string' and {'dump', content} or nil
end

local HAS_ELEMENTS = {string = true, list = true, set = true, hash = true, zset = true}

local snapshots, spent = {}, 0
for i, key in ipairs(KEYS) do
  local value = read(key) or {'none', ''}
  if not value[2] and not HAS_ELEMENTS[value[1]] then
    value = dump(key) or value
  end
  snapshots[i] = value[2] and pack(key, value) or ''
  spent = spent + cost(value) + #snapshots[i]
  local was_too_big = value[2] and snapshots[i] == ''
  if spent >= BUDGET or was_too_big then
    break
  end
end
return snapshots
