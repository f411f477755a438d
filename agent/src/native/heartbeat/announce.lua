-- Records that a pod runs, with the state of its app. Uses the clock of Redis. Returns the number of queues that the
-- registry lacked, the lengths of the registry and of the leader's list of queues, the releases that have pods, and the
-- time at which those last changed.
--   KEYS  the pods, the pods whose apps are starting, the reports of the pods, the registry of queues, the leader's list
--         of queues, the stream that wakes the leader, the revisions whose preload protects the schedules, the releases
--   ARGV  the pod's revision, the pod, 1 if its app is starting, time in ms to remember pods, and starting pods, time in
--         ms to date the heartbeat ahead, the pod's report or nothing, time in ms to keep the registry or 0, 1 or 0
--         if the pod has found out whether its preload protects the schedules, time in ms for which a pod counts as
--         running, its present and its previous release or nothing, and the queues to register
local pods, starting, reports, registry, queues, stream, protected, releases = unpack(KEYS)
local hash, pod, starts, remembered, fresh, ahead, report, registry_ttl, protects = unpack(ARGV, 1, 9)
local timeout, release, previous = unpack(ARGV, 10, 12)
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local changes = redis.call('ZADD', pods, now + ahead, hash .. ' ' .. pod)
-- Only a pod that has been steady dates its heartbeat ahead.
if ahead == '0' or changes > 0 then
  redis.call('ZREMRANGEBYSCORE', pods, '-inf', '(' .. now - remembered)
  redis.call('ZREM', starting, pod)
end

-- Until 0.9: `starting` and `protected`, which only agents of 0.7.0 read.
if starts == '1' then
  redis.call('ZREMRANGEBYSCORE', starting, '-inf', '(' .. now - fresh)
  redis.call('ZADD', starting, now, pod)
end
if protects == '0' then
  redis.call('HDEL', protected, hash)
elseif protects == '1' and redis.call('HSET', protected, hash, 1) == 1 then
  local has_pods, fields = {}, redis.call('HGETALL', protected)
  for _, member in ipairs(redis.call('ZRANGE', pods, 0, -1)) do
    has_pods[string.match(member, '^%S*')] = true
  end
  for index = 1, #fields, 2 do
    if not has_pods[fields[index]] then
      redis.call('HDEL', protected, fields[index])
    end
  end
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
for index = 13, #ARGV do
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
if registry_ttl ~= '0' then
  redis.pcall('PEXPIRE', registry, registry_ttl)
end
if changes + added > 0 then
  redis.pcall('XADD', stream, 'MAXLEN', 1, '*', 'pod', pod)
  redis.pcall('PEXPIRE', stream, remembered)
end
return {added, tonumber(redis.pcall('HLEN', registry)) or 0, tonumber(redis.pcall('HLEN', queues)) or 0,
  listed, tonumber(redis.call('GET', changed_at)) or 0}
