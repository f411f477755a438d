-- Returns the first command of the other scripts that the user may not run, the run ID of the server, and 1 if it is
-- full. The first two are false if there is none: the scripts work without the run ID.
-- KEYS: 1 a key for this check only. ARGV: 1 a channel without subscribers.
local key = KEYS[1]
local commands = {
    {'time'}, {'publish', ARGV[1], ''},
    {'hset', key, 'field', ''}, {'hget', key, 'field'}, {'hmget', key, 'field'}, {'hgetall', key}, {'hdel', key, 'field'},
    {'set', key, '', 'PX', '1'}, {'get', key}, {'pttl', key}, {'pexpire', key, '1'}, {'del', key},
}
-- Errors of a server that refuses the writes of all users.
local refusals = {'MISCONF', 'NOREPLICAS', 'READONLY', 'MASTERDOWN'}

local function find_refusal(text)
    for _, code in ipairs(refusals) do
        if string.find(text, code) then
            return redis.error_reply(code .. ' the server refuses writes')
        end
    end
end

local info = redis.pcall('INFO', 'server')
local run = type(info) == 'string' and string.match(info, 'run_id:(%x+)') or false
local full = 0
for _, command in ipairs(commands) do
    local answer = redis.pcall(unpack(command))
    local text = type(answer) == 'table' and answer.err
    if text and string.find(text, 'OOM') then
        full = 1
    elseif text then
        return find_refusal(text) or {command[1], run, full}
    end
end
return {false, run, full}
