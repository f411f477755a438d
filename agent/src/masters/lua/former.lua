-- Follows the prelude, and adapts it to the state of release 0.1.0-alpha.1 (format 1). No other script knows that
-- format.

-- A record of format 1 is one JSON object, whose numbers are text: token `t`, sequence number `s` and attempt `a`.
---@param record string
---@return string
local function translate(record)
    if string.sub(record, 1, 1) ~= '{' then
        return record
    end
    ---@type table<string, any>
    local json = cjson.decode(record)
    local start = json.t .. ' ' .. json.s .. ' 1 '
    json.t, json.s, json.a = nil, nil, tonumber(json.a)
    return start .. cjson.encode(json)
end

local present_numbers, present_decode, present_replace = numbers, decode, replace

---@param record string
numbers = function(record)
    return present_numbers(translate(record))
end

---@param record string
decode = function(record)
    return present_decode(translate(record))
end

---@param record string
---@param json table
replace = function(record, json)
    return present_replace(translate(record), json)
end

-- Only format 1 wrote the field `epoch`. Its state stays as it is until a newer agent gets the lock.
if memory[9] and not memory[8] then
    -- Its records have no mark of their seed.
    intact = memory[1] == run
    mark = intact and memory[2] or mark

    local present_take = take

    -- Without this mark, the ledger would count as lost from now on.
    ---@param value string
    ---@param ttl string
    take = function(value, ttl)
        redis.call('HSET', KEYS[3], 'seed', mark)
        present_take(value, ttl)
    end
end

