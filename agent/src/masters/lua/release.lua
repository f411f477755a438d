-- Releases the lock (PROTOCOL 1). ARGV: 2 value of the lock, 3 '1' to notify other agents.
if owner ~= ARGV[2] then
    return answer(false)
end
redis.call('DEL', KEYS[1])
if ARGV[3] == '1' then
    -- The message contains the number of subscribers, so that they can spread their requests. If the user may not query
    -- it, use 8.
    local heard = redis.pcall('PUBSUB', 'NUMSUB', channel)
    omit_database()
    publish('free ' .. (heard.err and 8 or heard[2]) .. ' ' .. ARGV[2])
end
return answer(true)
