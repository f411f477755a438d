-- Grants the lock (PROTOCOL 1). ARGV: 2 token, 3 value of the lock, 4 prefix of this process's lock values, 5 TTL in
-- ms, 6 lock of an earlier process in the pod that may be taken over, or empty.
local token = tonumber(ARGV[2])
local mine = owner and (string.sub(owner, 1, #ARGV[4]) == ARGV[4] or owner == ARGV[6])
if not intact or (owner and not mine) or token <= promised then
    return answer(false)
end
promised = token
redis.call('HSET', KEYS[2], 'promised', ARGV[2], 'format', FORMAT)
take(ARGV[3], ARGV[5])
omit_database()
publish('held ' .. ARGV[5] .. ' ' .. ARGV[3])
return answer(true)
