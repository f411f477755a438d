-- Records that a pod runs, with the state of its app. Uses the clock of Redis. Returns the number of other pods whose
-- apps are in their startups, the number of queues that the registry lacked, the lengths of the registry and of the
-- leader's list of queues, the releases that have pods, and the time at which those last changed.
--   KEYS  the pods, first heartbeat of each revision, the pods whose apps are starting, the reports of the pods, the
--         registry of queues, the leader's list of queues, the stream that wakes the guard, the revisions whose preload
--         protects the schedules, the releases, the schedules of outdated releases
--   ARGV  the pod's revision, the pod, 1 if its app is starting, time in ms to remember pods, and starting pods, time in
--         ms to date the heartbeat ahead, the pod's report or nothing, time in ms to keep the registry or 0, 1 or 0
--         if the pod has found out whether its preload protects the schedules, time in ms for which a pod counts as
--         running, its present and its previous release or nothing, its schedules if it is outdated, and the queues to
--         register
local pods, since, starting, reports, registry, queues, stream, protected, releases, outdated = unpack(KEYS)
local hash, pod, starts, remembered, fresh, ahead, report, registry_ttl, protects = unpack(ARGV, 1, 9)
local timeout, release, previous, outdated_names = unpack(ARGV, 10, 13)
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local changes = redis.call('ZADD', pods, now + ahead, hash .. ' ' .. pod)
-- Only a pod that has been steady dates its heartbeat ahead.
if ahead == '0' or changes > 0 then
  redis.call('ZREMRANGEBYSCORE', pods, '-inf', '(' .. now - remembered)
  redis.call('HSETNX', since, hash, now)
  redis.call('ZREM', starting, pod)
end
local others = 0
if starts == '1' then
  redis.call('ZREMRANGEBYSCORE', starting, '-inf', '(' .. now - fresh)
  others = redis.call('ZCARD', starting)
  redis.call('ZADD', starting, now, pod)
end
if protects == '1' then
  redis.call('HSET', protected, hash, 1)
elseif protects == '0' then
  redis.call('HDEL', protected, hash)
end

if report ~= (redis.call('HGET', reports, pod) or '') then
  changes = changes + 1
  if report == '' then
    redis.call('HDEL', reports, pod)
  else
    redis.call('HSET', reports, pod, report)
  end
end
local added = 0
for index = 14, #ARGV do
  added = added + redis.call('HSET', registry, ARGV[index], '')
end

-- Each release has a set of its pods, with the time at which each expires.
---@param member string
---@return string
local function pods_of(member)
  return releases .. ':' .. redis.sha1hex(member)
end
if previous ~= '' and previous ~= release then
  redis.call('ZREM', pods_of(previous), pod)
end
if release ~= '' and redis.call('ZADD', pods_of(release), now + ahead + timeout, pod) == 1 then
  redis.call('ZREMRANGEBYSCORE', pods_of(release), '-inf', now)
end
local changed_at = releases .. ':changed'
local listed, is_listed = {}, false
for _, member in ipairs(redis.call('ZRANGE', releases, 0, -1)) do
  is_listed = is_listed or member == release
  if member == release or (tonumber(redis.call('ZRANGE', pods_of(member), -1, -1, 'WITHSCORES')[2]) or 0) > now then
    table.insert(listed, member)
  else
    redis.call('ZREM', releases, member)
    redis.call('SET', changed_at, now)
    redis.call('ZREMRANGEBYSCORE', pods_of(member), '-inf', now)
  end
end
if release ~= '' and not is_listed then
  redis.call('ZADD', releases, now, release)
  redis.call('SET', changed_at, now)
  table.insert(listed, release)
end

-- Users may have stored an ACL that lacks the commands after `pcall`.
-- Until 0.8: the set `outdated`, with its key and argument. The preload of 0.6.0 reads it before it adds a schedule.
if outdated_names ~= '' then
  redis.call('ZADD', outdated, now + timeout, outdated_names)
  redis.pcall('PEXPIRE', outdated, timeout)
end
if registry_ttl ~= '0' then
  redis.pcall('PEXPIRE', registry, registry_ttl)
end
if changes + added > 0 then
  redis.pcall('XADD', stream, 'MAXLEN', 1, '*', 'pod', pod)
  redis.pcall('PEXPIRE', stream, remembered)
end
return {others, added, tonumber(redis.pcall('HLEN', registry)) or 0, tonumber(redis.pcall('HLEN', queues)) or 0,
  listed, tonumber(redis.call('GET', changed_at)) or 0}
