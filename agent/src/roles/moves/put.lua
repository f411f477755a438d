-- Adds jobs of another server to their queues, as BullMQ does. A repeated call adds nothing, even if workers have
-- finished the jobs and removed them. Returns how many jobs the move has so far added, dropped as duplicates, and given
-- new IDs.
--   KEYS  state of the move
--   ARGV  start of all keys, time to remember jobs in ms, major version of BullMQ, suffix of the keys that the agent has
--         copied in pieces, and the fields and values from take.lua
local root, memory, version, staged = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local remembered, now = root .. 'cabloy-agent:moved:', clock()

-- Redis does not roll back a script that fails. So check all types before the first write.
local TYPES = {
  wait = 'list', paused = 'list', delayed = 'zset', prioritized = 'zset', priority = 'zset', marker = 'zset',
  ['waiting-children'] = 'zset', failed = 'zset', ['repeat'] = 'zset', pc = 'string', id = 'string', meta = 'hash',
  events = 'stream',
}
local jobs, queues, NO_PIECES, is_sorted = {}, {}, {}, true
for i = 5, #ARGV, 2 do
  local job, previous = cmsgpack.unpack(ARGV[i + 1]), jobs[#jobs]
  -- The field begins with the address of this server, and the ID of the move.
  job.key = remembered .. string.sub(ARGV[i], string.find(ARGV[i], ' ', 1, true) + 1)
  job.order, job.pieces, job.stamp = (job.order or 0) * #ARGV + i, job.pieces or NO_PIECES, job.stamp or '1'
  is_sorted = is_sorted and (not previous or previous.order < job.order)
  jobs[#jobs + 1] = job
  if not queues[job.prefix] then
    for name, wanted in pairs(TYPES) do
      local found = redis.call('TYPE', job.prefix .. name).ok
      if found ~= 'none' and found ~= wanted then
        return redis.error_reply('NOQUEUE ' .. job.prefix .. name .. ' is a ' .. found .. ', and no part of a queue')
      end
    end
    local is_paused, events = unpack(redis.call('HMGET', job.prefix .. 'meta', 'paused', 'opts.maxLenEvents'))
    local is_apart = is_paused and has_paused_list(job.prefix .. 'meta', job.prefix .. 'paused')
    queues[job.prefix] = {
      is_paused = is_paused, events = has_events(job.prefix) and (events or '10000'),
      list = job.prefix .. (is_apart and 'paused' or 'wait'),
      counter = tonumber(redis.call('GET', job.prefix .. 'id') or 0),
    }
  end
end
if not is_sorted then
  table.sort(jobs, function(one, other) return one.order < other.order end)
end

local function is_open(key)
  return redis.call('EXISTS', key) == 1 and redis.call('HEXISTS', key, 'finishedOn') == 0
end

local function write_values(job, key, is_free)
  for suffix, value in pairs(job.values) do
    if is_free and suffix == '' and value[1] == 'hash' and #value[2] <= 2 * MAX_ELEMENTS then
      redis.call('HSET', key, unpack(value[2]))
    else
      write(key .. suffix, value)
    end
  end
  for suffix, piece in pairs(job.pieces) do
    redis.call('RENAME', piece .. staged, key .. suffix)
    redis.call('PERSIST', key .. suffix)
  end
end

-- Adds a repeatable job without its next tick. If the app has added the same one here, that one is newer.
local function add_repeatable(job)
  local set = job.prefix .. 'repeat'
  if not redis.call('ZSCORE', set, job.id) then
    write_values(job, set .. ':' .. job.id)
    redis.call('ZADD', set, job.score, job.id)
  end
end

-- Returns whether the repeatable job of a tick continues here with another tick. If it has none, this one is its next.
local function has_other_tick(job, fields)
  local ids, tick = string.match(job.id, '^(.*:)(%d+)$')
  local other = ids and fields.rjk and tonumber(redis.call('ZSCORE', job.prefix .. 'repeat', fields.rjk))
  if not other or other == tonumber(tick) then
    return false
  elseif is_open(job.prefix .. ids .. string.format('%.0f', other)) then
    return true
  elseif other < tonumber(tick) then
    redis.call('ZADD', job.prefix .. 'repeat', tick, fields.rjk)
  end
  return false
end

-- Returns whether the app's own repeatable job on this server has run this tick, or a later one in its place. The app may
-- have removed that job, so its absence shows nothing.
local function has_passed_tick(job, fields)
  local function timetable(options)
    local found = decode(options)['repeat']
    return type(found) == 'table' and found or {}
  end
  local ids, tick = string.match(job.id, '^(.*:)(%d+)$')
  -- Bull has the name of the repeatable job only among the options.
  local name = fields.rjk or timetable(fields.opts).key
  local next_tick = ids and name and tonumber(redis.call('ZSCORE', job.prefix .. 'repeat', name))
  if not next_tick or next_tick <= tonumber(tick) then
    return false
  end
  local next_job = job.prefix .. ids .. string.format('%.0f', next_tick)
  if (tonumber(timetable(redis.call('HGET', next_job, 'opts')).count) or 1) > 1 then
    return true
  end
  -- Each start of a pod may add the repeatable job again, which restarts its count.
  for _, event in ipairs(redis.pcall('XRANGE', job.prefix .. 'events', tick, '+', 'COUNT', 1000)) do
    local values = by_name(event[2])
    if values.event == 'active' and values.jobId == job.id then
      return true
    end
  end
  return false
end

-- Returns whether a job has children, also if all of them have finished.
local function is_parent(job)
  for _, suffix in ipairs({':dependencies', ':processed', ':failed', ':unsuccessful'}) do
    if job.values[suffix] or job.pieces[suffix] then
      return true
    end
  end
  return false
end

-- Returns whether the job with the same ID on this server has the same data. For a big job, the agent has compared it.
local function has_same_data(job, fields, other)
  local compared = job.copy and redis.call('GET', job.copy .. ':same')
  if compared then
    return compared == '1'
  end
  return data_of(other, job.prefix .. job.id) == data_of(fields, job.copy)
end

-- Returns whether this server has the same job.
local function is_duplicate(job, fields, is_taken)
  if not is_taken and not job.group and not job.is_tick then
    return false
  end
  local key, is_failed = job.prefix .. job.id, job.state == 'failed'
  local other = is_taken and redis.call('TYPE', key).ok == 'hash' and fields_of(nil, key)
  local is_alike = other and other.timestamp == fields.timestamp and other.name == fields.name
  if is_alike and has_same_data(job, fields, other) then
    -- This server began as a copy of the other one.
    return true
  elseif job.is_tick and not is_failed then
    local is_new = is_new_tick(job.id, fields)
    local is_replaced = is_new and has_other_tick(job, fields)
    -- The claims of the preload say exactly which tick of a native schedule has run.
    return is_taken or (is_replaced and job.state == 'delayed' and job.score / 0x1000 > now)
      or (is_new and not job.is_native and has_passed_tick(job, fields))
  elseif is_failed or job.next or fields.parentKey or is_parent(job) then
    -- People or other jobs wait for this very job.
    return false
  elseif other and not job.counted and not is_counted(job.id, other.opts) and is_open(key) then
    -- In BullMQ, a second job with an ID of the app's choice is the same job.
    return true
  end
  local owner = job.group and redis.call('GET', job.prefix .. 'de:' .. job.group[1])
  return owner and is_open(job.prefix .. owner)
end

-- Lets a child name its parent, if the parent got a new ID. Returns the key of the parent.
local function follow_parent(job, fields, key)
  local queue, id = split_parent(fields)
  local known = redis.call('GET', remembered .. string.match(job.key, '%S*', #remembered + 1) .. ' ' .. string.sub(queue, #root + 1) .. ' ' .. id)
  local new_id = known and string.match(known, ' (.*)')
  if not new_id then
    return fields.parentKey
  end
  local parent, options = cjson.decode(fields.parent or '{}'), cjson.decode(fields.opts or '{}')
  parent.id, parent.queueKey = new_id, queue
  if options.parent then
    options.parent.id = new_id
  end
  redis.call('HSET', key, 'parentKey', queue .. ':' .. new_id, 'parent', cjson.encode(parent), 'opts', cjson.encode(options))
  return queue .. ':' .. new_id
end

-- Lets a parent name a child that got a new ID.
local function rename_child(parent, old, new)
  if redis.call('SREM', parent .. ':dependencies', old) == 1 then
    redis.call('SADD', parent .. ':dependencies', new)
  end
  local failed_at, reason = redis.call('ZSCORE', parent .. ':unsuccessful', old), redis.call('HGET', parent .. ':failed', old)
  if failed_at then
    redis.call('ZREM', parent .. ':unsuccessful', old)
    redis.call('ZADD', parent .. ':unsuccessful', failed_at, new)
  end
  if reason then
    redis.call('HDEL', parent .. ':failed', old)
    redis.call('HSET', parent .. ':failed', new, reason)
  end
end

-- Adds a job to the list in the order of priorities, as BullMQ 2 does.
local function add_by_priority(prefix, target, priority, id)
  redis.call('ZADD', prefix .. 'priority', priority, id)
  local before = redis.call('ZCOUNT', prefix .. 'priority', 0, priority)
  local next_id = redis.call('LINDEX', target, redis.call('LLEN', target) - (before - 1))
  if next_id then
    redis.call('LINSERT', target, 'BEFORE', next_id, id)
  else
    redis.call('RPUSH', target, id)
  end
end

local function enqueue(job, fields, id)
  local prefix, state, queue = job.prefix, job.state, queues[job.prefix]
  local priority = tonumber(fields.priority or 0)
  if state == 'waiting-children' or state == 'delayed' or state == 'failed' then
    redis.call('ZADD', prefix .. state, job.score, id)
  elseif priority == 0 then
    redis.call(state == 'active' and 'RPUSH' or 'LPUSH', queue.list, id)
  elseif version == '5' or state == 'prioritized' then
    local number = redis.call('INCR', prefix .. 'pc')
    redis.call('ZADD', prefix .. 'prioritized', priority * 0x100000000 + number % 0x100000000, id)
  else
    add_by_priority(prefix, queue.list, priority, id)
  end
end

local function report(job, ...)
  local length = queues[job.prefix].events
  if length then
    redis.call('XADD', job.prefix .. 'events', 'MAXLEN', '~', length, '*', 'event', ...)
  end
end

local counts = {moved = 0, duplicates = 0, renamed = 0}

-- Removes a job that has finished without running its tick, because the job from the other server had claimed it. That
-- one may have stalled, or wait for another attempt.
local function remove_unrun_tick(prefix, id)
  if redis.pcall('HGET', prefix .. id, 'returnvalue') == '"cabloy:duplicate"' then
    redis.call('ZREM', prefix .. 'completed', id)
    redis.call('UNLINK', prefix .. id)
  end
end

local function add(job)
  local prefix, id, state, queue = job.prefix, job.id, job.state, queues[job.prefix]
  job.copy = job.pieces[''] and job.pieces[''] .. staged
  local fields = fields_of(job.values[''], job.copy)
  if string.find(id, '^repeat:') then
    job.is_tick = true
    remove_unrun_tick(prefix, id)
  end
  local is_taken = redis.call('EXISTS', prefix .. id) == 1
  if job.has_run or is_duplicate(job, fields, is_taken) then
    job.is_stored, counts.duplicates = true, counts.duplicates + 1
    return report(job, 'duplicated', 'jobId', id)
  end
  -- BullMQ overwrites a job if its counter reaches the job's ID. So the counter must be higher.
  if job.counted and tonumber(id) > queue.counter then
    redis.call('SET', prefix .. 'id', id)
    queue.counter = tonumber(id)
  end
  while is_taken do
    queue.counter = redis.call('INCR', prefix .. 'id')
    id = string.format('%.0f', queue.counter)
    is_taken = redis.call('EXISTS', prefix .. id) == 1
  end
  job.written = prefix .. id
  write_values(job, job.written, true)
  local parent = fields.parentKey and follow_parent(job, fields, job.written)
  enqueue(job, fields, id)
  job.is_stored, counts.moved = true, counts.moved + 1

  if id ~= job.id then
    counts.renamed = counts.renamed + 1
    redis.call('SET', job.key, job.stamp .. ' ' .. id, 'PX', memory)
    if parent then
      rename_child(parent, prefix .. job.id, job.written)
    end
  end
  if job.group then
    local owner, ttl = prefix .. 'de:' .. job.group[1], job.group[2]
    if redis.call('SET', owner, id, 'NX') and ttl >= 0 then
      redis.call('PEXPIRE', owner, ttl)
    end
    if job.next and redis.call('EXISTS', prefix .. 'dn:' .. job.group[1]) == 0 then
      write(prefix .. 'dn:' .. job.group[1], job.next)
    end
  end
  if state == 'delayed' then
    queue.has_delayed = true
    report(job, state, 'jobId', id, 'delay', string.format('%.0f', math.floor(job.score / 0x1000)))
  elseif state == 'waiting-children' then
    report(job, state, 'jobId', id)
  elseif state ~= 'failed' then
    queue.has_waiting = true
    report(job, 'waiting', 'jobId', id)
  end
end

-- Remembers a job by the time at which the app added it. Returns whether it is new. The app may use an ID twice.
local function remember(job)
  if redis.call('SET', job.key, job.stamp, 'NX', 'PX', memory) then
    return true
  end
  local known = string.match(redis.call('GET', job.key), '^%S*')
  return known ~= job.stamp and known ~= '1' and job.stamp ~= '1' and redis.call('SET', job.key, job.stamp, 'PX', memory)
end

-- A full server refuses the first command before any job is touched. The second one is needed to take a job back.
redis.call('HINCRBY', KEYS[1], 'moved', 0)
redis.call('UNLINK', remembered)
local failure
for _, job in ipairs(jobs) do
  if remember(job) then
    local is_added, reason = pcall(job.state == 'repeat' and add_repeatable or add, job)
    if not is_added then
      failure = reason
      if not job.is_stored then
        redis.call('UNLINK', job.key, job.written or job.key)
      end
      break
    end
  end
end

for prefix, queue in pairs(queues) do
  if version ~= '2' and queue.has_waiting and not queue.is_paused then
    redis.call('ZADD', prefix .. 'marker', 0, '0')
  end
  if queue.has_delayed and version ~= '2' then
    redis.call('ZADD', prefix .. 'marker', redis.call('ZRANGE', prefix .. 'delayed', 0, 0, 'WITHSCORES')[2] / 0x1000, '1')
  elseif queue.has_delayed and redis.call('LLEN', queue.list) == 0 then
    redis.call('LPUSH', queue.list, 0)
  end
end
local totals = {}
for i, name in ipairs({'moved', 'duplicates', 'renamed'}) do
  totals[i] = redis.call('HINCRBY', KEYS[1], name, counts[name])
end
if failure then
  error(failure, 0)
end
return totals
