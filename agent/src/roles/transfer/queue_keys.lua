-- Returns for each of ARGV the queue to which that key belongs, as `<prefix>:<name>`, or an empty text. The keys are
-- not declared, because the user may lack the permission for some of them.
local MAX_COLONS = 8
local SIGNS = {{'stalled-check', 'string'}, {'wait', 'list'}, {'paused', 'list'}, {'delayed', 'zset'}}
local known = {}

local function has(key, wanted)
  local found = redis.pcall('TYPE', key)
  return found.ok == wanted
end

-- An app may have keys such as `user:1:meta` and `user:1:id` too, so a name alone shows nothing.
local function is_queue(root)
  if redis.pcall('HEXISTS', root .. 'meta', 'opts.maxLenEvents') == 1 then
    return true
  end
  if has(root .. 'id', 'string') then
    for _, sign in ipairs(SIGNS) do
      if has(root .. sign[1], sign[2]) then
        return true
      end
    end
  end
  return false
end

-- Prefixes, names and job IDs can all contain colons, so each but the first may end the name.
local function queue_of(key)
  local colon = string.find(key, ':', 1, true)
  for _ = 2, MAX_COLONS do
    colon = colon and string.find(key, ':', colon + 1, true)
    if not colon then
      break
    end
    local root = string.sub(key, 1, colon)
    if known[root] == nil then
      known[root] = is_queue(root)
    end
    if known[root] then
      return string.sub(root, 1, -2)
    end
  end
  return ''
end

local queues = {}
for i, key in ipairs(ARGV) do
  queues[i] = queue_of(key)
end
return queues
