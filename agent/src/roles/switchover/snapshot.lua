-- Returns the values and remaining times to live of the first of KEYS, and an empty text for a key that the agent must
-- copy in pieces. A missing key has the type "none".

-- Returns a small stream or a type of a module as one value, which needs the fewest commands and permissions.
---@param key string
---@return table?
local function dump(key)
  -- A stream can have any length, so some of its nodes must do.
  if is_larger(key, BUDGET, '5') then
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
  spent = spent + cost(value)
  local was_too_big = value[2] and snapshots[i] == ''
  if spent >= BUDGET or was_too_big then
    break
  end
end
return snapshots
