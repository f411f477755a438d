-- Counts the jobs of queues of BullMQ 2 to 6. It only reads, so it also works on a full server. One queue is read at
-- one moment, so a job that changes its state is counted once.
-- ARGV: for each queue, the start of its keys, and 1 if its events are read. Returns one JSON object for each.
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

--- Returns when a job became due. A due job has lost its field `delay`, but not the option.
local function due_at(root, id)
    local job = read({}, 'HMGET', root .. id, 'timestamp', 'opts')
    local is_json, options = pcall(cjson.decode, job[2] or '{}')
    local delay = is_json and type(options) == 'table' and tonumber(options.delay) or 0
    return tonumber(job[1]) and tonumber(job[1]) + delay
end

--- Adds the limits that hold waiting jobs back. The key `limiter` counts the jobs of the present period.
local function add_limits(queue, root)
    local meta = read({}, 'HMGET', root .. 'meta', 'concurrency', 'max')
    local concurrency, max = tonumber(meta[1]), tonumber(meta[2])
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

--- Reads the last events of the past hour, the newest first. Only they show a job that is removed as soon as it ends.
local function read_events(root)
  local seen, last, spent = {failures = 0}, '+', 0
  -- Redis copies each event into the script, and one may have many megabytes. So it reads few at a time.
  for _ = 1, 12 do
    local events = redis.pcall('XREVRANGE', root .. 'events', last, whole(now - 3600000), 'COUNT', 5)
    for _, event in ipairs(events) do
      local fields = {}
      for index = 1, event[1] == last and 0 or #event[2], 2 do
        fields[event[2][index]] = event[2][index + 1]
        spent = spent + #event[2][index + 1]
      end
      if fields.event == 'failed' or fields.event == 'completed' or (fields.event == 'removed' and fields.last) then
        seen.lastEnd = seen.lastEnd or fields.event
      end
      if fields.event == 'failed' then
        seen.failures = seen.failures + 1
        seen.failedAt = seen.failedAt or tonumber(string.match(event[1], '^%d+'))
        seen.reason = seen.reason or string.sub(fields.failedReason or '', 1, MAX_REASON)
      end
    end
    if events.err or #events < 5 then
      seen.isRefused, seen.isComplete = events.err ~= nil, true
      break
    elseif spent > 1000000 then
      break
    end
    last = events[#events][1]
  end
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

local function add_failures(queue, root, reads_events)
  local seen = reads_events and read_events(root) or {failures = 0}
  queue.isFailing = seen.lastEnd == 'failed'
  queue.failedAt, queue.failedReason = seen.failedAt, seen.reason
  if queue.failedLastHour > 0 then
    local job = read({}, 'ZRANGE', root .. 'failed', -1, -1, 'WITHSCORES')
    if seen.failures <= queue.failedLastHour then
      queue.failedAt = tonumber(job[2])
      queue.failedReason = string.sub(read(false, 'HGET', root .. job[1], 'failedReason') or '', 1, MAX_REASON)
    end
    if seen.isRefused then queue.isFailing = has_only_failed_since(root, queue.failedAt) end
  end
  if seen.failures > queue.failedLastHour then
    queue.failedLastHour, queue.moreFailed = seen.failures, not seen.isComplete
  end
end

local function count(root, reads_events)
    local queue, oldest = {waiting = 0, next = ''}, nil
    local function add(jobs, id, since)
        queue.waiting = queue.waiting + jobs
        queue.next = queue.next .. ' ' .. string.sub(id, 1, 256)
        oldest = since and math.min(since, oldest or since) or oldest
    end
    for _, list in ipairs({'wait', 'paused'}) do
        local jobs, id = read(0, 'LLEN', root .. list), nil
        -- Workers take from the end. Before version 5, a marker there wakes them for delayed jobs.
        -- Jobs with a priority or `lifo` pass it.
        for _, member in ipairs(jobs > 0 and read({}, 'LRANGE', root .. list, -200, -1) or {}) do
            if member == '0' or string.sub(member, 1, 2) == '0:' then
                jobs = jobs - 1
            else
                id = member
            end
        end
        if id then
            add(jobs, id, due_at(root, id))
        end
    end
    local first = read({}, 'ZRANGE', root .. 'prioritized', 0, 0)[1]
    if first then
        add(read(0, 'ZCARD', root .. 'prioritized'), first, due_at(root, first))
    end
    -- Without a worker, due jobs stay here. A score is the time in ms times 4096, plus a counter.
    queue.delayed = read(0, 'ZCARD', root .. 'delayed')
    local due = queue.delayed > 0 and read(0, 'ZCOUNT', root .. 'delayed', '-inf', '(' .. whole((now + 1) * 4096)) or 0
    if due > 0 then
        local job = read({}, 'ZRANGE', root .. 'delayed', 0, 0, 'WITHSCORES')
        queue.delayed = queue.delayed - due
        add(due, job[1], math.floor(tonumber(job[2]) / 4096))
    end
    queue.oldestSeconds = oldest and math.floor(math.max(0, now - oldest) / 1000)
    queue.paused = read(0, 'HEXISTS', root .. 'meta', 'paused') == 1
    queue.active = read(0, 'LLEN', root .. 'active')
    -- The job of a dead worker stays active, but its lock expires.
    local newest = queue.active > 0 and read(false, 'LINDEX', root .. 'active', 0)
    queue.hasWorker = newest and read(0, 'EXISTS', root .. newest .. ':lock') == 1
    if queue.waiting > 0 and not queue.paused then
        add_limits(queue, root)
    end
    queue.waitingChildren = read(0, 'ZCARD', root .. 'waiting-children')
    queue.completed = read(0, 'ZCARD', root .. 'completed')
    queue.failed = read(0, 'ZCARD', root .. 'failed')
    queue.failedLastHour = queue.failed > 0 and read(0, 'ZCOUNT', root .. 'failed', whole(now - 3600000), '+inf') or 0
    add_failures(queue, root, reads_events)
  return cjson.encode(queue)
end

local all = {}
for index = 1, #ARGV, 2 do
    all[#all + 1] = count(ARGV[index], ARGV[index + 1] == '1')
end
return all
