-- Carries out one step of an agent on the register of a switchover. preload/report.lua is the step of a
-- process. docs/internals/switchover.md lists the fields. Returns an outcome and a list of texts.
--   KEYS  the register, the changed keys, the copied keys, the keys that the app has deleted
--   ARGV  the step, the caller's token, time to keep the register in ms, and the arguments of the step
local register, changed, copies, deleted = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local step, token, retention = ARGV[1], ARGV[2], ARGV[3]
local now = clock()
local state = by_name(redis.call('HGETALL', register))

-- A process sends for 5 s after a report, and a command arrives within 5 s more.
local MEMBER_TIMEOUT_MS = 10000
-- A member reports every 100 ms. One that is later than this would probably miss a hold.
local PROMPT_MS = 500
-- Bottleneck drops a client that is silent for a second.
local HOLD_MS = 700
local MOVER_TIMEOUT_MS = 5000
local BATCH = 200
-- Value in `copies` of a key that the copy has added. One that it has overwritten has another.
local ADDED = '0'
-- Field in `copies` with the ID of the copied data. No key of the app has this name.
local LINEAGE = 'cabloy-agent:lineage'

---@param fields table<string, string|number>
local function set(fields)
  for name, value in pairs(fields) do
    state[name] = type(value) == 'number' and string.format('%.0f', value) or value
    redis.call('HSET', register, name, state[name])
  end
end

local function dismiss_mover()
  redis.call('HDEL', register, 'mover', 'tracked', 'hold')
  redis.call('UNLINK', changed)
end

---@return boolean
local function has_live_mover()
  return state.mover ~= nil and now - tonumber(state.moverSeen) < MOVER_TIMEOUT_MS
end

-- Removes the members that have been silent too long, and returns the pod of one of them.
---@return string?
local function remove_silent_members()
  local pod
  for name, value in pairs(state) do
    if string.find(name, '^member:') and now - tonumber(string.match(value, '^%d+')) > MEMBER_TIMEOUT_MS then
      redis.call('HDEL', register, name)
      pod = string.match(name, '^member:(%S*)')
    end
  end
  return pod
end

-- Returns the outcome of a step that must wait for a member, or nothing.
---@param is_late fun(seen: number, confirmed: string): boolean
---@return table?
local function find_late_member(is_late)
  local silent = remove_silent_members()
  if silent then
    -- Its last keys may be unreported.
    dismiss_mover()
    return {'silent', {silent}}
  end
  for name, value in pairs(state) do
    if string.find(name, '^member:') then
      local seen, confirmed = string.match(value, '^(%d+) (.*)')
      if is_late(tonumber(seen) or 0, confirmed) then
        return {'late', {string.match(name, '^member:(%S*)')}}
      end
    end
  end
end

---@return integer
local function count_prefixes()
  local count = 0
  for name in pairs(state) do
    if string.find(name, '^prefix:') then
      count = count + 1
    end
  end
  return count
end

-- Records that the key is a copy. `existed` is the result of EXISTS from before.
---@param key string
---@param existed integer
local function record_copy(key, existed)
  redis.call('HDEL', deleted, key)
  if redis.call('HEXISTS', copies, key) == 0 then
    redis.call('HSET', copies, key, existed)
  end
end

-- Deletes a key that the old server lacks, unless its origin is unknown. Processes also report a key that they have
-- only looked for, so `changed` does not prove that the app has deleted it.
---@param key string
---@param is_outdated boolean
local function remove(key, is_outdated)
  if redis.call('HDEL', copies, key) + redis.call('HDEL', deleted, key) > 0 then
    redis.call('UNLINK', key)
  elseif is_outdated then
    redis.call('HINCRBY', register, 'deleted', redis.call('UNLINK', key))
  end
end

-- Bottleneck counts its running jobs in its settings, and lists them in keys that an idle limiter lacks. It would
-- subtract each job that this server had before from the copied count, and so raise the limit for good.
---@param copied_hash string
local function remove_former_limiter_jobs(copied_hash)
  local limiter = string.match(copied_hash, '^(.*)_settings$')
  if not limiter then
    return
  end
  local running, max_concurrent = unpack(redis.call('HMGET', copied_hash, 'running', 'maxConcurrent'))
  if not running or not max_concurrent then
    return
  end
  for _, suffix in ipairs({'_job_weights', '_job_expirations', '_job_clients'}) do
    if redis.call('HEXISTS', copies, limiter .. suffix) == 0 then
      remove(limiter .. suffix, true)
    end
  end
end

-- Writes a result of snapshot.lua. Returns whether this server could take it as it is.
---@param key string
---@param snapshot string
---@param is_outdated boolean
---@return boolean
local function write_snapshot(key, snapshot, is_outdated)
  local value, ttl, field_ttls = unpack(cmsgpack.unpack(snapshot))
  if value[1] == 'none' then
    remove(key, is_outdated)
    return true
  end
  local existed = redis.call('EXISTS', key)
  if value[1] == 'dump' and redis.pcall('RESTORE', key, 0, value[2], 'REPLACE').err then
    return false
  end
  record_copy(key, existed)
  if value[1] ~= 'dump' then
    write(key, value)
  end
  if value[1] == 'hash' then
    remove_former_limiter_jobs(key)
  end
  if ttl >= 0 then
    redis.call('PEXPIRE', key, string.format('%.0f', ttl + 1))
  end
  return expire_fields(key, field_ttls)
end

---@param result table<string, string|number>
---@return table
local function commit(result)
  redis.call('UNLINK', register, changed, copies, deleted)
  set(result)
  set({committed = 1, deleted = state.deleted, emptied = state.emptied})
  redis.call('PEXPIRE', register, retention)
  return {'committed', {}}
end

-- A full server lets a script continue after a write that needs no memory. Only copies must fail there.
if step ~= 'write' then
  redis.call('HDEL', register, 'none')
end

-- Its argument is the permit to withdraw, or empty. The token becomes the incarnation if a new one is needed.
if step == 'inspect' then
  if not state.committed then
    if not state.incarnation or state.incarnation == ARGV[4] then
      dismiss_mover()
      set({incarnation = token, copied = 0, delay = ''})
    elseif state.mover and not has_live_mover() then
      -- Otherwise the changed keys would pile up.
      dismiss_mover()
    end
  end
  -- The changed keys do not expire. A server could evict them otherwise, and the commit would not notice.
  redis.call('PEXPIRE', register, retention)
  local fields = {}
  for name, value in pairs(state) do
    if not string.find(name, '^member:') then
      fields[#fields + 1] = name
      fields[#fields + 1] = value
    end
  end
  return {'ok', fields}
end

if state.committed then
  return {'committed', {}}
end

-- Its arguments are the permit, the clients whose changed keys members must report, and the number of known prefixes.
if step == 'start' then
  local knows_prefixes = count_prefixes() == tonumber(ARGV[6])
  if state.incarnation ~= ARGV[4] or state.bypassedBy or has_live_mover() or not knows_prefixes then
    return {'dismissed', {}}
  end
  dismiss_mover()
  set({mover = token, moverSeen = now, tracked = ARGV[5], copied = 0})
  return {'ok', {}}
end

-- A mover that was just dismissed may still say why.
if step == 'delay' and (state.mover == token or not state.mover) then
  set({delay = ARGV[4]})
  return {'ok', {}}
end

if state.mover ~= token or state.bypassedBy then
  return {'dismissed', {}}
end
set({moverSeen = now})

if step == 'stop' then
  dismiss_mover()
elseif step == 'forget-silent' then
  -- The search that follows finds all that these members have written.
  remove_silent_members()
elseif step == 'take' then
  local keys = redis.call('ZRANGE', changed, 0, BATCH - 1)
  if #keys > 0 then
    redis.call('ZREM', changed, unpack(keys))
  end
  return {'ok', keys}
elseif step == 'delete-caches' then
  local count = 0
  for i = 4, #ARGV do
    count = count + redis.call('UNLINK', ARGV[i])
  end
  redis.call('HINCRBY', register, 'emptied', count)
elseif step == 'resume-copies' then
  -- If the old server has lost its data since, the copies are all that is left of it.
  if redis.call('HGET', copies, LINEAGE) ~= ARGV[4] then
    redis.call('UNLINK', copies)
    redis.call('HSET', copies, LINEAGE, ARGV[4])
  end
  redis.call('PEXPIRE', copies, retention)
elseif step == 'sweep' then
  -- Its arguments are whether the keys are outdated, and each key with whether the old server has it.
  local existing = 0
  for i = 5, #ARGV, 2 do
    local key = ARGV[i]
    if ARGV[i + 1] == '0' then
      remove(key, ARGV[4] == '1')
    end
    if redis.call('HGET', copies, key) ~= ADDED then
      existing = existing + redis.call('EXISTS', key)
    end
  end
  return {'ok', {existing}}
elseif step == 'discard' then
  for i = 4, #ARGV do
    if redis.call('HGET', copies, ARGV[i]) == ADDED then
      remove(ARGV[i], false)
    end
  end
elseif step == 'write' then
  -- Its arguments are the number of copied keys, and those of `write_snapshot` for each key.
  set({copied = ARGV[4]})
  local refused = {}
  for i = 5, #ARGV, 3 do
    if not write_snapshot(ARGV[i], ARGV[i + 1], ARGV[i + 2] == '1') then
      refused[#refused + 1] = ARGV[i]
    end
  end
  return {'ok', refused}
elseif step == 'rename' then
  -- Its arguments are a big key, its finished copy, and the result of PTTL for the original.
  local key, copy, ttl = ARGV[4], ARGV[5], tonumber(ARGV[6])
  record_copy(key, redis.call('EXISTS', key))
  redis.call('UNLINK', key)
  if ttl == -2 or redis.call('EXISTS', copy) == 0 then
    redis.call('UNLINK', copy)
  else
    redis.call('RENAME', copy, key)
    redis.call('PERSIST', key)
    if ttl >= 0 then
      redis.call('PEXPIRE', key, string.format('%.0f', ttl + 1))
    end
  end
elseif step == 'hold' then
  local outcome = find_late_member(function(seen) return now - seen > PROMPT_MS end)
  if outcome then
    return outcome
  end
  set({hold = ARGV[4], holdStart = now, holdEnd = now + HOLD_MS})
elseif step == 'commit' then
  -- Its arguments are the fields of the result, and the keys and values of the markers.
  if not state.hold or now >= tonumber(state.holdEnd) then
    return {'expired', {}}
  end
  local outcome = find_late_member(function(_, confirmed) return confirmed ~= state.hold end)
  if outcome then
    return outcome
  end
  if redis.call('EXISTS', changed) == 1 then
    return {'changed', {}}
  end
  for i = 8, #ARGV, 2 do
    redis.call('SET', ARGV[i], ARGV[i + 1])
  end
  local pause = now - tonumber(state.holdStart)
  return commit({pauseMs = pause, copied = ARGV[4], kept = ARGV[5], existing = ARGV[6], incomplete = ARGV[7]})
elseif step == 'force' then
  return commit({})
end
return {'ok', {}}
