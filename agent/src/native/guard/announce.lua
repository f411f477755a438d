-- Records that a pod runs, with the state of its app. Uses the clock of Redis. Returns the number of other pods whose
-- apps are in their startups, the number of queues that the registry lacked, and the lengths of the registry and of the
-- leader's list of queues.
--   KEYS  the pods, first heartbeat of each revision, the pods whose apps are starting, the reports of the pods, the
--         registry of queues, the leader's list of queues, the stream that wakes the guard, the revisions whose preload
--         protects the schedules
--   ARGV  the pod's revision, the pod, 1 if its app is starting, time in ms to remember pods, and starting pods, time in
--         ms to date the heartbeat ahead, the pod's report or nothing, time in ms to keep the registry or 0, 1 or 0
--         if the pod has found out whether its preload protects the schedules, and the queues to register
local pods, since, starting, reports, registry, queues, stream, protected = unpack(KEYS)
local hash, pod, starts, remembered, fresh, ahead, report, registry_ttl, protects = unpack(ARGV, 1, 9)
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
redis.call('ZREMRANGEBYSCORE', pods, '-inf', '(' .. now - remembered)
local changes = redis.call('ZADD', pods, now + ahead, hash .. ' ' .. pod)
redis.call('HSETNX', since, hash, now)
redis.call('ZREM', starting, pod)
redis.call('ZREMRANGEBYSCORE', starting, '-inf', '(' .. now - fresh)
local others = redis.call('ZCARD', starting)
if starts == '1' then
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
for index = 10, #ARGV do
  added = added + redis.call('HSET', registry, ARGV[index], '')
end

-- The permissions in the manuals of earlier releases lack some of the following commands.
if registry_ttl ~= '0' then
  redis.pcall('PEXPIRE', registry, registry_ttl)
end
if changes + added > 0 then
  redis.pcall('XADD', stream, 'MAXLEN', 1, '*', 'pod', pod)
  redis.pcall('PEXPIRE', stream, remembered)
end
return {others, added, tonumber(redis.pcall('HLEN', registry)) or 0, tonumber(redis.pcall('HLEN', queues)) or 0}
