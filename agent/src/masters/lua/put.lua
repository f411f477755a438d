-- Writes records (PROTOCOL 3 to 5). ARGV: 2 token, 3 one digit for each record: 1 if it is a claim, then for each record:
-- ID, record.
-- Returns two values for each record that was not stored: its index from 0, and the reason. The reason is empty if a newer
-- record exists. For a rejected claim, it is the record that contains a "done" result.
if not intact or promised ~= tonumber(ARGV[2]) then
    return answer(false)
end
note_led()
local token, claims = promised, ARGV[3]
local match, tonumber, own = string.match, tonumber, ARGV[2]

-- Returns the record that replaces a stored one, or nil and the reason.
local function merge(stored, record, index)
    -- Most stored records are older and have no results.
    local writer, seq = match(stored, '^(%d+) (%d+) 0 ')
    if writer == own and tonumber(seq) <= tonumber(match(record, ' (%d+)')) or writer and tonumber(writer) < token then
        return record
    end
    local newest, newest_seq, has_results = numbers(stored)
    local known = has_results and decode(stored)
    local new = known and decode(record)
    if known and string.sub(claims, index, index) == '1' then
        for of, result in pairs(known.r) do
            if of ~= new.n and string.sub(result, 1, 1) == '1' then
                return nil, stored
            end
        end
    end
    if newest > token or (newest == token and newest_seq > tonumber(string.match(record, '^%d+ (%d+)'))) then
        return nil, ''
    end
    if not known then
        return record
    end
    for of, result in pairs(known.r) do
        -- Existing results stay, but "done" replaces any other result.
        local brought = new.r[of]
        if not brought or string.sub(brought, 1, 1) ~= '1' or string.sub(result, 1, 1) == '1' then
            new.r[of] = result
        end
    end
    return replace(record, new)
end

-- One command reads all records, and one writes them. A command costs more than a record.
local args, ids, written, fields, refused = ARGV, {}, {}, {}, {}
for index = 1, #claims do
    ids[index] = args[2 + 2 * index]
end
local before = redis.call('HMGET', KEYS[3], unpack(ids))
for index = 1, #ids do
    local id, record, reason = ids[index], args[3 + 2 * index], nil
    local stored = written[id] or before[index]
    if stored then
        record, reason = merge(stored, record, index)
    end
    if record then
        local count = #fields
        written[id] = record
        fields[count + 1] = id
        fields[count + 2] = record
    else
        refused[#refused + 1] = {index - 1, reason}
    end
end
if #fields > 0 then
    redis.call('HSET', KEYS[3], unpack(fields))
end
return answer(true, refused)
