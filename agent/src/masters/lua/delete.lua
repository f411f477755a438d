-- Deletes records by the rules of a put (PROTOCOL 3). ARGV: 2 token, 3 seq, then the IDs.
if not intact or promised ~= tonumber(ARGV[2]) then
    return answer(false)
end
local token, seq = promised, tonumber(ARGV[3])
-- Lua limits the number of arguments of a call.
local batch = 1000
local match, tonumber, of_this_term = string.match, tonumber, '^' .. ARGV[2] .. ' (%d+) '
for first = 4, #ARGV, batch do
    local older = {}
    local records = redis.call('HMGET', KEYS[3], unpack(ARGV, first, math.min(first + batch - 1, #ARGV)))
    for index = 1, #records do
        if records[index] then
            local newest, newest_seq = token, tonumber((match(records[index], of_this_term)))
            if not newest_seq then
                newest, newest_seq = numbers(records[index])
            end
            if newest < token or (newest == token and newest_seq <= seq) then
                older[#older + 1] = ARGV[first + index - 1]
            end
        end
    end
    if #older > 0 then
        redis.call('HDEL', KEYS[3], unpack(older))
    end
end
return answer(true)
