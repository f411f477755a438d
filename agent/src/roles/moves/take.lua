-- Takes the oldest jobs of one state out of queues of BullMQ. Keeps them in a hash until another server has them. If
-- earlier jobs are still there, returns those instead, so that jobs arrive in order.
-- Returns how many queues are drained, how many of the oldest jobs stay in the next one, whether there are no further
-- jobs, the fields of the hash with their values, the keys that the agent has to copy in pieces, and the
-- hashes of big jobs, which it copies whole, each with the job's own key.
--   KEYS  the hash, the hash for jobs that agents of release 0.1.0-alpha.2 would misread, the mark of the other server
--   ARGV  start of all keys, address of the other server, ID of the move, value of the mark, and optionally: state, numbers
--         of queues and of jobs to skip, number of earlier batches, number of jobs that the caller is delivering, and for
--         each queue its name, 1 if it can have native schedules, and the text in their keys
local moving, moving_more, mark = unpack(KEYS)
local root, address, move, token, state, drained, skipped = unpack(ARGV, 1, 7)
drained, skipped = tonumber(drained or 0), tonumber(skipped or 0)
local batch, in_flight = tonumber(ARGV[8] or 0), tonumber(ARGV[9] or 0)

local taken, pieces, big_jobs = {}, {}, {}
local function hand_over(field, content, job)
  taken[#taken + 1] = field
  taken[#taken + 1] = content
  if not job.pieces then
    return
  end
  for suffix, key in pairs(job.pieces) do
    local fields = suffix == '' and redis.pcall('HLEN', key)
    if type(fields) == 'number' and fields <= MAX_ELEMENTS then
      table.insert(big_jobs, {key, job.prefix .. job.id})
    else
      table.insert(pieces, key)
    end
  end
end

local owed
local has_others = redis.call('HLEN', moving) + redis.call('HLEN', moving_more) > in_flight
for _, hash in ipairs(has_others and {moving, moving_more} or {}) do
  for field, content in pairs(by_name(redis.call('HGETALL', hash))) do
    owed = owed or string.match(field, '^%S*')
    if owed == string.match(field, '^%S*') then
      hand_over(field, content, cmsgpack.unpack(content))
    end
  end
end
if owed or not state then
  return {drained, skipped, owed and 0 or 1, taken, pieces, big_jobs}
elseif redis.call('GET', mark) == token then
  return redis.error_reply('NOQUEUE it is the same server as ' .. address)
end
-- A full server lets a script continue after a write that needs no memory.
redis.call('UNLINK', mark .. ':none')

local PARTS = {':logs', ':dependencies', ':processed', ':failed', ':unsuccessful'}
local queue, native, prefix, source, field_start
local now, spent = clock(), 0
local is_list = state == 'wait' or state == 'paused' or state == 'active'

local function is_native(member)
  return native and string.find(member or '', native, 1, true)
end

-- A child that ran on the other server before its parent is there would leave the parent waiting for ever.
local function has_parent_here(fields)
  local parent = fields.parentKey
  if not parent or string.sub(parent, 1, #root) ~= root or redis.call('EXISTS', parent) == 0 then
    return false
  end
  local parent_queue, id = split_parent(fields)
  return not redis.call('ZSCORE', parent_queue .. ':completed', id)
end

local function stays(id, score, fields)
  -- As in BullMQ, a job has stalled if two checks find no lock. Workers remove their jobs from the set between them.
  if state == 'active' and (redis.call('EXISTS', prefix .. id .. ':lock') == 1 or redis.call('SADD', prefix .. 'stalled', id) == 1) then
    return true
  end
  -- The app adds its schedules to the new server itself, with their next ticks. Only a tick that is overdue may be
  -- missing there.
  local is_next_tick = state == 'delayed' and is_new_tick(id, fields) and tonumber(score) / 0x1000 > now
  return (is_next_tick and is_native(fields.rjk)) or has_parent_here(fields)
end

-- Returns whether another job has run this tick of a native schedule. The new server cannot tell, because the app may
-- remove finished jobs. preload/tick-claims.cjs writes the claim when a job starts, so a job that has started may be
-- its holder, and must continue.
local function is_claimed_by_other(id, fields)
  local due = tonumber(string.match(id, '^repeat:.*:(%d+)$') or '')
  if not due then
    return false
  end
  -- A worker that requeues a job resets its counter, but not `processedOn`. The first counter is that of BullMQ 5.
  local counters = redis.call('HMGET', prefix .. id, 'ats', 'attemptsMade')
  local starts = counters[1] or counters[2]
  if starts and starts ~= '0' or not starts and fields.processedOn then
    return false
  end
  local timetable, data = decode(fields.opts)['repeat'], decode(data_of(fields, prefix .. id)).data
  if type(timetable) ~= 'table' or type(data) ~= 'table' then
    return false
  end
  -- Vona has the first form, and CabloyJS 4 the second.
  local schedule = type(data.scheduleName) == 'string' and string.gsub(data.scheduleName, ':', '.', 1)
    or tostring(data.module) .. '.' .. tostring(data.name)
  local every = tonumber(timetable.every or 0) or 0
  local slot = string.format('%.0f', every > 0 and math.floor(due / every) or due)
  return redis.call('EXISTS', root .. 'cabloy-agent:tick:' .. queue .. ':' .. schedule .. ':' .. slot) == 1
end

-- Stores a record in a hash. Only then removes its keys, because Redis does not roll back a script that fails.
local function keep(job, key, values)
  local field = field_start .. job.id
  job.order, job.values = batch * 1000 + #taken, values
  for suffix, value in pairs(values) do
    spent = spent + cost(value)
    if not value[2] then
      values[suffix], job.pieces = nil, job.pieces or {}
      job.pieces[suffix] = root .. 'cabloy-agent:piece:' .. string.sub(field, #address + 2) .. suffix
    end
  end
  local content = cmsgpack.pack(job)
  local is_new_kind = state == 'failed' or state == 'repeat' or job.pieces or job.next
  redis.call('HSET', is_new_kind and moving_more or moving, field, content)
  for suffix in pairs(values) do
    redis.call('UNLINK', key .. suffix)
  end
  if job.pieces then
    for suffix, piece in pairs(job.pieces) do
      redis.call('RENAME', key .. suffix, piece)
    end
  end
  hand_over(field, content, job)
end

-- Returns whether the member has to leave the set.
local function take_repeatable(member, score)
  if is_native(member) then
    return false
  end
  local key = source .. ':' .. member
  keep({id = member, score = score, prefix = prefix, state = state}, key, {[''] = read(key)})
  return true
end

-- Returns whether the ID has to leave its state.
local function take_job(id, score)
  local key = prefix .. id
  local values = {[''] = read(key)}
  if not values[''] then
    -- BullMQ 2 wakes workers with an ID that has no job.
    return true
  end
  local fields = values[''][1] == 'hash' and fields_of(values[''], key)
  if not fields or stays(id, score, fields) then
    spent = spent + #(fields and fields.data or '')
    return false
  end
  if redis.call('EXISTS', key .. PARTS[1], key .. PARTS[2], key .. PARTS[3], key .. PARTS[4], key .. PARTS[5]) > 0 then
    for _, suffix in ipairs(PARTS) do
      values[suffix] = read(key .. suffix)
    end
  end
  local job = {
    id = id, score = score, stamp = fields.timestamp, counted = is_counted(id, fields.opts), prefix = prefix, state = state,
    has_run = state ~= 'failed' and is_claimed_by_other(id, fields) or nil, is_native = is_native(fields.rjk) and true or nil,
  }
  local owner = fields.deid and prefix .. 'de:' .. fields.deid
  if owner and redis.call('GET', owner) == id then
    -- The record has no place for pieces of the next job.
    job.group, job.next = {fields.deid, redis.call('PTTL', owner)}, read(prefix .. 'dn:' .. fields.deid, math.huge)
  end
  keep(job, key, values)
  if not values[''] then
    -- End the batch at a big job. While the agent copies it, no worker can take the other jobs of the batch.
    spent = BUDGET
  end
  if job.group then
    redis.call('UNLINK', owner, prefix .. 'dn:' .. fields.deid)
  end
  if state == 'active' then
    redis.call('SREM', prefix .. 'stalled', id)
  end
  if (fields.priority or '0') ~= '0' then
    redis.call('ZREM', prefix .. 'priority', id)
  end
  return true
end

local most = 200

-- Returns whether the queue has no further jobs.
local function take_from_queue()
  -- The oldest job is the last one of a list, and the first one of a sorted set.
  local found = is_list and redis.call('LRANGE', source, -skipped - most, -skipped - 1)
    or redis.call('ZRANGE', source, skipped, skipped + most - 1, 'WITHSCORES')
  local count = is_list and #found or #found / 2
  for i = 1, count do
    if spent >= BUDGET then
      return false
    end
    local id, score = found[is_list and count + 1 - i or 2 * i - 1], not is_list and found[2 * i] or nil
    if not (state == 'repeat' and take_repeatable or take_job)(id, score) then
      skipped = skipped + 1
    elseif is_list then
      redis.call('LREM', source, '-1', id)
      spent = spent + skipped
    else
      redis.call('ZREM', source, id)
    end
  end
  most = most - count
  return most > 0
end

for at = 10 + 3 * drained, #ARGV, 3 do
  queue, native = ARGV[at], ARGV[at + 1] == '1' and ARGV[at + 2]
  prefix = root .. queue .. ':'
  source = prefix .. state
  field_start = address .. ' ' .. move .. ' ' .. queue .. ' ' .. (state == 'repeat' and 'repeat ' or '')
  if not take_from_queue() then
    return {drained, skipped, 0, taken, pieces, big_jobs}
  end
  drained, skipped = drained + 1, 0
end
return {drained, skipped, 1, taken, pieces, big_jobs}
