-- Takes or renews the lease of a move, unless another agent has it. Returns whether this agent has it, and the progress
-- of the move: the number of moved things, the number of jobs that are left, whether it is done, and the holder's report.
--   KEYS  lease, state of the move
--   ARGV  agent, duration of the lease in ms, time to keep the state in ms, number of messages that move now, number of
--         jobs that are left, the agent's report or an empty text, and the kind of move: jobs, rolling (jobs while pods
--         use the old server) or other
local agent, report, kind = ARGV[1], ARGV[6], ARGV[7]
local holder = redis.call('GET', KEYS[1])
local is_mine = not holder or holder == agent
if is_mine then
  redis.call('SET', KEYS[1], agent, 'PX', ARGV[2])
  redis.call('HINCRBY', KEYS[2], 'moved', ARGV[4])
  if report ~= '' then
    redis.call('HSET', KEYS[2], 'left', ARGV[5], 'report', report)
  end
  if kind == 'rolling' then
    -- Pods have returned to the old server, for example by a rollback.
    redis.call('HDEL', KEYS[2], 'done', 'verified')
  end
  redis.call('PEXPIRE', KEYS[2], ARGV[3])
end
local moved, left, done, verified, stored = unpack(redis.call('HMGET', KEYS[2], 'moved', 'left', 'done', 'verified', 'report'))
local is_done = done and (kind == 'other' or (kind == 'jobs' and verified))
return {is_mine and 1 or 0, tonumber(moved or 0), tonumber(left or 0), is_done and 1 or 0, stored}
