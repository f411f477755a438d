-- Prepares a queue of BullMQ for the jobs of the same queue on another server. The first call of a move copies the
-- settings that are missing here. Later ones copy what has changed on the other server, such as a pause.
--   KEYS  key that remembers the other server's settings, key with those that this server had when the app left it
--   ARGV  time to remember them in ms, major version of BullMQ, start of the queue's keys, the other server's counter of
--         job IDs, 1 if Bull has paused the queue there, 1 unless that server has lost its data, and its
--         settings of the queue with their values
local version, prefix = ARGV[2], ARGV[3]
local meta, settings = prefix .. 'meta', by_name({unpack(ARGV, 7)})
local seen = redis.call('GET', KEYS[1])
-- Agents of release 0.1.0-alpha.2 remember only that they have prepared the queue.
local before = seen and seen ~= '1' and cmsgpack.unpack(seen)
local passed_on = not seen and redis.call('GET', KEYS[2])
if passed_on then
  local left, last_id = cmsgpack.unpack(passed_on)
  -- If the counter has started again, somebody has deleted the queue here, and with it those settings.
  before = tonumber(redis.call('GET', prefix .. 'id') or 0) >= last_id and left
end

-- Old pods may still add jobs to the other server, so leave them a million IDs.
local counter = tonumber(ARGV[4]) + 1000000
if not seen and tonumber(redis.call('GET', prefix .. 'id') or 0) < counter then
  redis.call('SET', prefix .. 'id', string.format('%.0f', counter))
end

local was_paused = redis.call('HEXISTS', meta, 'paused') == 1
for name, value in pairs(settings) do
  if before and before[name] ~= value or not before and redis.call('HEXISTS', meta, name) == 0 then
    redis.call('HSET', meta, name, value)
  end
end
local has_data = ARGV[6] == '1'
for name in pairs(has_data and before or {}) do
  if not settings[name] then
    redis.call('HDEL', meta, name)
  end
end

local is_paused = redis.call('HEXISTS', meta, 'paused') == 1
if is_paused ~= was_paused then
  local from, to = prefix .. (is_paused and 'wait' or 'paused'), prefix .. (is_paused and 'paused' or 'wait')
  if has_paused_list(meta, prefix .. 'paused') and redis.call('EXISTS', from) == 1 and redis.call('EXISTS', to) == 0 then
    redis.call('RENAME', from, to)
  end
  if is_paused then
    redis.call('UNLINK', prefix .. 'marker')
  else
    redis.call('UNLINK', meta .. '-paused')
    if version ~= '2' then
      redis.call('ZADD', prefix .. 'marker', 0, '0')
    end
  end
  if has_events(prefix) then
    redis.call('XADD', prefix .. 'events', '*', 'event', is_paused and 'paused' or 'resumed')
  end
end
-- Without this key, Bull adds jobs to `wait`, and its resume renames `paused` over them.
if is_paused and ARGV[5] == '1' and redis.call('SET', meta .. '-paused', 1, 'NX') then
  local added = redis.call('LRANGE', prefix .. 'wait', 0, -1)
  for i = #added, 1, -1 do
    redis.call('LPUSH', prefix .. 'paused', added[i])
  end
  redis.call('UNLINK', prefix .. 'wait')
end
redis.call('UNLINK', KEYS[2])
redis.call('SET', KEYS[1], cmsgpack.pack(has_data and settings or before or {}), 'PX', ARGV[1])
