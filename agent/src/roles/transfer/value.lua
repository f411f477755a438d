-- Functions that the scripts of moves share. They read and write a value of any type except a stream.
local READ = {
  string = {'GET'}, list = {'LRANGE', 0, -1}, set = {'SMEMBERS'}, hash = {'HGETALL'},
  zset = {'ZRANGE', 0, -1, 'WITHSCORES'},
}

local SIZE = {string = 'STRLEN', list = 'LLEN', set = 'SCARD', hash = 'HLEN', zset = 'ZCARD'}
local ADD = {list = 'RPUSH', set = 'SADD', hash = 'HSET', zset = 'ZADD'}

-- Maximum cost of the values that one script handles. See `cost`.
local BUDGET = 500000

-- Maximum number of elements of a value that a script reads.
local MAX_ELEMENTS = 256

-- Returns whether a key needs more memory than `max_bytes`. Not all servers tell the size.
local function is_larger(key, max_bytes, samples)
  local bytes = redis.pcall('MEMORY', 'USAGE', key, 'SAMPLES', samples)
  return type(bytes) == 'number' and bytes > max_bytes
end

-- Returns the type and the content of a key, or nil if it does not exist. A key that is too big for a script has only
-- its type: the agent copies it in pieces. Few elements can be big too, so `max_bytes` limits the memory of the key.
local function read(key, max_bytes)
  local kind = redis.call('TYPE', key).ok
  local command = READ[kind]
  local size = command and redis.call(SIZE[kind], key)
  if kind == 'none' then
    return nil
  elseif not size or size > (kind == 'string' and 262144 or MAX_ELEMENTS) then
    return {kind}
  elseif kind ~= 'string' and is_larger(key, max_bytes or BUDGET, '0') then
    return {kind}
  end
  return {kind, redis.call(command[1], key, unpack(command, 2))}
end

-- Returns the work for a value, in the unit of bytes.
local function cost(value)
  local work, elements = 0, type(value[2]) == 'table' and value[2] or {value[2] or ''}
  for i = 1, #elements do
    work = work + 100 + #elements[i]
  end
  return work
end

local function write(key, value)
  local kind, content = value[1], value[2]
  redis.call('UNLINK', key)
  if kind == 'string' then
    return redis.call('SET', key, content)
  elseif kind == 'zset' then
    local swapped = {}
    for i = 1, #content, 2 do
      swapped[i], swapped[i + 1] = content[i + 1], content[i]
    end
    content = swapped
  end
  for first = 1, #content, 1000 do
    redis.call(ADD[kind], key, unpack(content, first, math.min(first + 999, #content)))
  end
end

-- Returns the fields of a hash that expire, each with its remaining time to live, or nil if there is none. `names` has
-- a field at each `step`. Servers before Redis 7.4 do not know the command.
local function field_ttls(key, names, step)
  local fields, found = {}, {}
  for i = 1, #names, step do
    fields[#fields + 1] = names[i]
  end
  for i, ttl in ipairs(redis.pcall('HPTTL', key, 'FIELDS', #fields, unpack(fields))) do
    if ttl ~= -1 then
      found[#found + 1] = {fields[i], math.max(ttl, 0)}
    end
  end
  return found[1] and found
end

-- Applies the result of `field_ttls`. Returns false if the server cannot do that.
local function expire_fields(key, ttls)
  for _, field in ipairs(ttls or {}) do
    if redis.pcall('HPEXPIRE', key, string.format('%.0f', field[2] + 1), 'FIELDS', 1, field[1]).err then
      return false
    end
  end
  return true
end

-- Maximum size of a packed value, and number of its lines. An agent needs memory for each line of a reply.
local MAX_PACKED, MAX_LINES = 4000000, 100000

-- Returns a value with its times to live, for another server. Returns an empty text if the agent must copy it in pieces.
local function pack(key, value)
  local packed = cmsgpack.pack({value, redis.call('PTTL', key), value[1] == 'hash' and field_ttls(key, value[2], 2) or nil})
  local is_big = #packed > MAX_PACKED or (#packed > MAX_LINES and count_lines(packed, MAX_LINES + 1) > MAX_LINES)
  return is_big and '' or packed
end

-- Returns the fields of a hash by their names.
local function by_name(content)
  local fields = {}
  for i = 1, #content, 2 do
    fields[content[i]] = content[i + 1]
  end
  return fields
end

-- Returns the fields of a job. `key` is read if the job's hash is too big for a script, but not its field `data`.
local function fields_of(value, key)
  if value and value[2] then
    return by_name(value[2])
  end
  local fields = {}
  for name in string.gmatch('timestamp name opts priority parent parentKey deid rjk processedOn', '%S+') do
    fields[name] = redis.call('HGET', key, name) or nil
  end
  return fields
end

-- Returns the data of a job, which may have many megabytes.
local function data_of(fields, key)
  if fields.data or not key then
    return fields.data
  end
  return redis.call('HGET', key, 'data') or nil
end

-- Returns the start of the keys of a job's parent, and the parent's ID.
local function split_parent(fields)
  local parent = fields.parent and cjson.decode(fields.parent)
  if parent and parent.queueKey then
    return parent.queueKey, tostring(parent.id)
  end
  return string.match(fields.parentKey, '^(.*):(.*)$')
end

-- Returns whether a job is a tick of a repeatable job, and has never run.
local function is_new_tick(id, fields)
  return string.sub(id, 1, 7) == 'repeat:' and not fields.processedOn
end

-- Returns whether a queue has a stream of events. Bull has none, and agents recognize it by that.
local function has_events(prefix)
  return redis.call('HEXISTS', prefix .. 'meta', 'opts.maxLenEvents') == 1 or redis.call('EXISTS', prefix .. 'events') == 1
end

-- Returns the table in a JSON text, or an empty one. The app may store anything.
local function decode(text)
  local is_json, value = pcall(cjson.decode, text or '')
  return is_json and type(value) == 'table' and value or {}
end

-- Returns whether the counter issued an ID: it is a number that the app did not choose.
local function is_counted(id, options)
  return string.match(id, '^%d+$') and not string.find(options or '', '"jobId"', 1, true)
end

-- Returns a digest that is the same on all servers. They differ in the order of fields and in the digits of scores.
-- `digests.rs` returns the same for a key whose few elements are too big for a script.
local function digest(value)
  local kind, content = value[1], value[2]
  if kind == 'string' or kind == 'list' then
    return redis.sha1hex(cmsgpack.pack(value))
  end
  local entries = {}
  for i = 1, #content, kind == 'set' and 1 or 2 do
    local second = kind ~= 'set' and content[i + 1]
    entries[#entries + 1] = redis.sha1hex(cmsgpack.pack(content[i], kind == 'zset' and tonumber(second) or second))
  end
  table.sort(entries)
  return redis.sha1hex(kind .. table.concat(entries))
end

-- Returns whether a value has a stored digest. Agents of release 0.1.0-alpha.2 did not sort.
local function has_digest(value, stored)
  return stored ~= nil and (redis.sha1hex(cmsgpack.pack(value)) == stored or digest(value) == stored)
end

-- Returns the time in milliseconds.
local function clock()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end

