-- Adds records to those of an amnesiac server (PROTOCOL 8). ARGV: from 2, ID and value of each record.
if intact then
    return answer(false)
end

-- Returns the newer record, with the results of both (PROTOCOL 4).
---@param newer string
---@param older string
---@return string
local function merge(newer, older)
    local token, seq = numbers(newer)
    local other_token, other_seq = numbers(older)
    if other_token > token or (other_token == token and other_seq > seq) then
        newer, older = older, newer
    end
    local merged = decode(newer)
    for nonce, result in pairs(decode(older).r) do
        local known = merged.r[nonce]
        if not known or (string.sub(known, 1, 1) ~= '1' and string.sub(result, 1, 1) == '1') then
            merged.r[nonce] = result
        end
    end
    return next(merged.r) and replace(newer, merged) or newer
end

for index = 2, #ARGV, 2 do
    local stored, offered = redis.call('HGET', KEYS[3], ARGV[index]), ARGV[index + 1]
    if stored ~= offered then
        redis.call('HSET', KEYS[3], ARGV[index], stored and merge(stored, offered) or offered)
    end
end
return answer(true)
