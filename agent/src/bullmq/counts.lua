-- Counts the jobs of queues of BullMQ 2 to 6. It only reads, so it also works on a full server. One queue is read at
-- one moment, so a job that changes its state is counted once.
-- ARGV: for each queue, the start of its keys, 1 if its events are read, and their summary from an earlier count or an
-- empty text. Returns one JSON object for each, or only for the first ones if their events are large.
---@diagnostic disable: undefined-global
local clock = redis.call('TIME')
local now = clock[1] * 1000 + math.floor(clock[2] / 1000)

--- Returns the answer of a command, or `other` for a key that is not one of BullMQ.
local function read(other, ...)
    local answer = redis.pcall(...)
    if type(answer) == 'table' and answer.err then
        if not string.find(answer.err, 'WRONGTYPE') then
            error(answer)
        end
        return other
    end
    return answer
end

local function whole(number)
    return string.format('%.0f', number)
end

local MAX_ID = 4096

local function add_stalls(queue, id, stalls)
    if stalls > 0 then
        queue.stalled = queue.stalled or {}
        table.insert(queue.stalled, {id = string.sub(id, 1, MAX_ID), stalls = stalls})
    end
end

--- Reads a job that is next, and returns when it became due. A due job has lost its field `delay`, but not the option.
local function read_next(queue, root, id)
    local job = read({}, 'HMGET', root .. id, 'timestamp', 'opts', 'stc', 'stalledCounter')
    add_stalls(queue, id, count_stalls(root .. id, job[3] or job[4], false))
    local is_json, options = pcall(cjson.decode, job[2] or '{}')
    local delay = is_json and type(options) == 'table' and tonumber(options.delay) or 0
    return tonumber(job[1]) and tonumber(job[1]) + delay
end

--- Reads the oldest active jobs. One that hangs or has lost its worker is soon among them.
local function read_active(queue, root)
    for _, id in ipairs(read({}, 'LRANGE', root .. 'active', -20, -1)) do
        local job = read({}, 'HMGET', root .. id, 'processedOn', 'stc', 'stalledCounter')
        add_stalls(queue, id, count_stalls(root .. id, job[2] or job[3], true))
        local seconds = math.floor((now - (tonumber(job[1]) or now)) / 1000)
        local is_oldest = seconds > (queue.oldestActive and queue.oldestActive.seconds or 0)
        -- A job without a lock does not run. It stays active if its worker could not store the result on a full server.
        if is_oldest and read(0, 'EXISTS', root .. id .. ':lock') == 1 then
            queue.oldestActive = {id = string.sub(id, 1, MAX_ID), seconds = seconds}
        end
    end
end

--- Adds the limits that hold waiting jobs back. The key `limiter` counts the jobs of the present period.
local function add_limits(queue, root, concurrency, max)
    if concurrency and concurrency >= 0 and concurrency < queue.waiting + queue.active then
        queue.concurrency, queue.limit = math.ceil(concurrency), 'Concurrency'
    end
    if read(0, 'EXISTS', root .. 'limiter') == 0 then
        return
    end
    -- Redis lacks a maximum that only the workers have. They have reached it if they leave all jobs waiting.
    local started = max and tonumber(redis.pcall('GET', root .. 'limiter'))
    if started and started >= max or not started and queue.active == 0 then
        queue.limit = 'RateLimit'
    elseif not started then
        queue.limit = queue.limit or 'PossibleRateLimit'
    end
end

local MAX_REASON = 1024
local HOUR = 3600000

-- Formatting a number is slow, so the commands that run for each queue get strings.
local HOUR_AGO = whole(now - HOUR)
local DUE_SCORE = '(' .. whole((now + 1) * 4096)

-- A script blocks all other clients, so it starts no further queue after it has read this many bytes of events. Each
-- queue may read as many, so that its counts do not depend on the others.
local BUDGET = 1000000
local spent_by_all = 0

--- Returns the position just before an event. Redis before 6.2 has no exclusive ranges.
local function before(position)
  local time, sequence = string.match(position, '^(%d+)-(%d+)$')
  if sequence == '0' then return whole(time - 1) end
  return time .. '-' .. whole(sequence - 1)
end

local function time_of(event)
  return tonumber(string.match(event[1], '^%d+'))
end

local MAX_EVENTS = 50

-- Redis copies each event into the script, and one may have many megabytes. So a larger stream is read one by one.
local SMALL_STREAM = 4000000

--- Adds events of the past hour to `all`, from `last` backwards. Returns their size. Nil: they may not be read.
local function add_events(all, root, last, most)
  local events = redis.pcall('XREVRANGE', root .. 'events', last, HOUR_AGO, 'COUNT', most)
  if events.err then return nil end
  local bytes = 0
  for rank = 1, #events do
    local texts = events[rank][2]
    -- The position comes first. A table that has the usual fields need not grow.
    local event = {events[rank][1], event = false, jobId = false, prev = false}
    for index = 1, #texts, 2 do
      event[texts[index]] = texts[index + 1]
      bytes = bytes + #texts[index + 1]
    end
    all[#all + 1] = event
  end
  spent_by_all = spent_by_all + bytes
  return bytes
end

--- Adds the events before the newest one, which has `spent` bytes. Returns whether the hour has no further ones.
local function add_older_events(all, root, spent)
  local size = redis.pcall('MEMORY', 'USAGE', root .. 'events', 'SAMPLES', '0')
  local count = 1
  -- An ACL may forbid the command.
  if type(size) == 'number' and size < SMALL_STREAM then count = MAX_EVENTS - 1 end
  while #all < MAX_EVENTS and spent <= BUDGET do
    local known = #all
    spent = spent + (add_events(all, root, before(all[known][1]), count) or 0)
    if #all < known + count then return true end
  end
  return false
end

--- Returns the failure of a job that waits for its next attempt. No event has its error.
local function failed_attempt(root, id, at)
  local job = read({}, 'HMGET', root .. id, 'failedReason', 'attemptsMade', 'atm', 'processedOn')
  at = at or tonumber(job[4])
  if not job[1] or not at or at < now - HOUR then return nil end
  return {at = at, reason = job[1], attempts = tonumber(job[2] or job[3]) or 1}
end

--- Finds the last failure in the events. Only they show a job that is removed as soon as it ends.
local function failures_in_events(root, events)
  local seen, attempts, is_decided = {failures = 0, isFailing = false}, 0, false
  for index, event in ipairs(events) do
    local previous = events[index + 1]
    local is_new = previous and previous.event == 'added' and previous.jobId == event.jobId
    -- Without a backoff, a job waits again at once.
    local is_attempt = event.event == 'delayed' and not is_new
      or event.event == 'waiting' and (event.prev == 'active' or event.prev == 'failed')
    if event.event == 'failed' then
      seen.failures = seen.failures + 1
      seen.last = seen.last or {at = time_of(event), reason = event.failedReason}
      seen.isFailing, is_decided = seen.isFailing or not is_decided, true
    elseif event.event == 'completed' or (event.event == 'removed' and event.last) then
      is_decided = true
    elseif is_attempt and event.jobId and not is_decided then
      local failure = failed_attempt(root, event.jobId, time_of(event))
      seen.last = seen.last or failure
      -- One failed attempt is what a backoff is for.
      attempts = attempts + (failure and failure.attempts or 0)
      seen.isFailing, is_decided = attempts > 1, attempts > 1
    end
  end
  return seen
end

--- Finds the last failed attempt without events. A backoff grows, so its job is at either end of the delayed ones.
local function failures_in_delayed_jobs(root)
  local seen, attempts, other_id = {failures = 0}, 0, nil
  for _, rank in ipairs({0, -1}) do
    local id = read({}, 'ZRANGE', root .. 'delayed', rank, rank)[1]
    local failure = id and id ~= other_id and failed_attempt(root, id)
    other_id = id
    if failure then
      attempts = attempts + failure.attempts
      if not seen.last or failure.at > seen.last.at then seen.last = failure end
    end
  end
  seen.isFailing = attempts > 1
  return seen
end

--- Returns whether no job has succeeded since a failure. It serves a user who may read events only forwards.
local function has_only_failed_since(root, at)
  local from, count = whole(at), 0
  for _ = 1, 50 do
    local event = redis.pcall('XRANGE', root .. 'events', from, '+', 'COUNT', 1)[1]
    if not event then return count > 0 end
    if event[2][2] == 'completed' then return false end
    local time, sequence = string.match(event[1], '^(%d+)-(%d+)$')
    from, count = time .. '-' .. whole(sequence + 1), count + 1
  end
  return false
end

--- The same for Bull, which has no events. Its completed jobs are the only trace of a success.
local function has_completed_none_since(queue, root, at)
  local completed = read({}, 'ZRANGE', root .. 'completed', -1, -1, 'WITHSCORES')
  if completed[2] then return tonumber(completed[2]) < at end
  local id = read({}, 'ZRANGE', root .. (queue.failed > 0 and 'failed' or 'delayed'), -1, -1)[1]
  local is_json, options = pcall(cjson.decode, id and read(false, 'HGET', root .. id, 'opts') or '{}')
  local removal = is_json and type(options) == 'table' and options.removeOnComplete
  return removal ~= true and removal ~= 0
end

--- Returns what the last events show, and whether they are all of the past hour. Nil: they may not be read.
---
--- Reading them is most of the cost of a count, and most tenants have had no new event since the last one. So the agent
--- keeps a summary: the newest position, the number of failures, and a mark if no job has succeeded since. It has no
--- error, so it serves only while Redis keeps the jobs that have failed.
local function read_events(queue, root, summary)
  local events = {}
  local spent = add_events(events, root, '+', '1')
  if not spent then return nil end
  if not events[1] then return failures_in_events(root, events), true end

  local position, failures, mark = string.match(summary, '^(%S+) (%d+)(!?)$')
  if position == events[1][1] and tonumber(failures) <= queue.failedLastHour then
    queue.eventSummary = summary
    return {failures = tonumber(failures), isFailing = mark == '!'}, true
  end

  local is_complete = add_older_events(events, root, spent)
  local seen = failures_in_events(root, events)
  -- The error of a job that waits for its next attempt is in no list of failed jobs.
  local has_failed_attempt = seen.last and seen.last.attempts
  if not has_failed_attempt then
    queue.eventSummary = events[1][1] .. ' ' .. seen.failures .. (seen.isFailing and '!' or '')
  end
  return seen, is_complete
end

local function add_failures(queue, root, reads_events, has_events, summary)
  local in_events, is_complete
  if not reads_events then
    in_events = failures_in_events(root, {})
  elseif has_events then
    in_events, is_complete = read_events(queue, root, summary)
  end
  local seen = in_events or failures_in_delayed_jobs(root)
  if queue.failedLastHour > 0 and seen.failures <= queue.failedLastHour then
    local job = read({}, 'ZRANGE', root .. 'failed', '-1', '-1', 'WITHSCORES')
    local is_attempt_newer = seen.last and seen.last.attempts and seen.last.at > tonumber(job[2])
    if not is_attempt_newer then
      seen.last = {at = tonumber(job[2]), reason = read(false, 'HGET', root .. job[1], 'failedReason')}
    end
  end
  if seen.failures > queue.failedLastHour then
    queue.failedLastHour, queue.moreFailed = seen.failures, not is_complete
  end
  queue.lacksEvents = not in_events or nil
  if not seen.last then return end

  queue.failedAt, queue.failedReason = seen.last.at, ends(seen.last.reason, MAX_REASON)
  if in_events then
    queue.failing = seen.isFailing
  elseif queue.failedLastHour > 0 or seen.isFailing then
    if has_events then
      queue.failing = has_only_failed_since(root, seen.last.at)
    else
      queue.failing = has_completed_none_since(queue, root, seen.last.at)
    end
  end
end

--- Adds jobs that wait for a worker. `id` is the next of them, which became due at `since`.
local function add_waiting(queue, jobs, id, since)
    queue.waiting = queue.waiting + jobs
    queue.next = queue.next .. ' ' .. string.sub(id, 1, 256)
    if since then
        queue.oldestSeconds = math.max(queue.oldestSeconds or 0, math.floor((now - since) / 1000))
    end
end

local function add_list(queue, root, list)
    local jobs, id = read(0, 'LLEN', root .. list), nil
    if jobs == 0 then
        return
    end
    -- Workers take from the end. Before version 5, a marker there wakes them for delayed jobs.
    -- Jobs with a priority or `lifo` pass it. If 200 or more of them wait, the marker counts as a job.
    for _, member in ipairs(read({}, 'LRANGE', root .. list, '-200', '-1')) do
        if member == '0' or string.sub(member, 1, 2) == '0:' then
            jobs = jobs - 1
        else
            id = member
        end
    end
    if id then
        add_waiting(queue, jobs, id, read_next(queue, root, id))
    end
end

local function add_rare_states(queue, root)
    add_list(queue, root, 'paused')
    local first = read({}, 'ZRANGE', root .. 'prioritized', '0', '0')[1]
    if first then
        add_waiting(queue, read(0, 'ZCARD', root .. 'prioritized'), first, read_next(queue, root, first))
    end
    queue.waitingChildren = read(0, 'ZCARD', root .. 'waiting-children')
    queue.active = read(0, 'LLEN', root .. 'active')
    if queue.active > 0 then
        read_active(queue, root)
        -- The job of a dead worker stays active, but its lock expires.
        local newest = read(false, 'LINDEX', root .. 'active', '0')
        queue.hasWorker = newest and read(0, 'EXISTS', root .. newest .. ':lock') == 1
    end
end

local NUMBERS = {'waiting', 'active', 'delayed', 'completed', 'failed', 'failedLastHour'}

local function count(root, reads_events, summary)
    local queue = {waiting = 0, next = '', active = 0, delayed = 0, completed = 0, failed = 0, failedLastHour = 0}
    add_list(queue, root, 'wait')
    -- At any moment, most tenants have none of these keys. One command shows that.
    if read(0, 'EXISTS', root .. 'paused', root .. 'prioritized', root .. 'waiting-children', root .. 'active') > 0 then
        add_rare_states(queue, root)
    end
    -- Without a worker, due jobs stay here. A score is the time in ms times 4096, plus a counter.
    queue.delayed = read(0, 'ZCARD', root .. 'delayed')
    local due = queue.delayed > 0 and read(0, 'ZCOUNT', root .. 'delayed', '-inf', DUE_SCORE) or 0
    if due > 0 then
        local job = read({}, 'ZRANGE', root .. 'delayed', 0, 0, 'WITHSCORES')
        queue.delayed = queue.delayed - due
        add_waiting(queue, due, job[1], math.floor(tonumber(job[2]) / 4096))
    end
    local meta = read({}, 'HMGET', root .. 'meta', 'paused', 'opts.maxLenEvents', 'concurrency', 'max')
    queue.paused = meta[1] and true or nil
    local has_events = not reads_events or meta[2] or read(0, 'EXISTS', root .. 'events') == 1
    if queue.waiting > 0 and not queue.paused then
        add_limits(queue, root, tonumber(meta[3]), tonumber(meta[4]))
    end
    queue.completed = read(0, 'ZCARD', root .. 'completed')
    queue.failed = read(0, 'ZCARD', root .. 'failed')
    queue.failedLastHour = queue.failed > 0 and read(0, 'ZCOUNT', root .. 'failed', HOUR_AGO, '+inf') or 0
    add_failures(queue, root, reads_events, has_events, summary)
    -- Most numbers of most queues are 0, and writing one is slow.
    for _, field in ipairs(NUMBERS) do
        if queue[field] == 0 then queue[field] = nil end
    end
    return cjson.encode(queue)
end

local all = {}
for index = 1, #ARGV, 3 do
    all[#all + 1] = count(ARGV[index], ARGV[index + 1] == '1', ARGV[index + 2])
    if spent_by_all > BUDGET then break end
end
return all
