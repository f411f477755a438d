-- Start of every script. KEYS: 1 lock, 2 node, 3 records. ARGV: 1 wake channel and database, then its own.
-- Numbers are stored as text, because Lua formats large ones as floating point. Tokens stay below 2^53, so comparisons
-- are exact.
local time = redis.call('TIME')
local memory = redis.call('HMGET', KEYS[2], 'run', 'mark', 'promised', 'marked_run', 'marked', 'led', 'lease', 'format', 'epoch', 'intact_since')

-- The format of the state, as in `Format::NUMBER`. A newer one might be misunderstood, so each script ends here.
local FORMAT = '2'
if memory[8] and (tonumber(memory[8]) or math.huge) > tonumber(FORMAT) then
    return redis.error_reply('NEWERFORMAT ' .. memory[8])
end

-- Without a leader, nobody could remove the jobs that fill a server. So the election works past `maxmemory`: Redis lets
-- a script continue after a write that needs no memory. The key is absent, so neither command changes anything.
local absent = KEYS[1] .. ':absent'
local probe = redis.pcall('SET', absent, '', 'XX')
local full = type(probe) == 'table' and string.find(probe.err or '', 'OOM') ~= nil
if full then
    redis.pcall('HDEL', absent, '')
end

-- If the server does not tell scripts its run ID, its state counts as its own. Then a restart with old data is unnoticed.
local info = redis.pcall('INFO', 'server')
local run_id = type(info) == 'string' and string.match(info, 'run_id:(%x+)')
local run = run_id or memory[1] or '-'

-- The state is intact if it belongs to the current incarnation of the server. Otherwise, the server was restarted
-- without it or with an older copy, or was flushed, or Redis evicted the records. Such a server is amnesiac: it cannot
-- vote until it is seeded (PROTOCOL 7 and 8).
local intact = memory[1] == run and redis.call('HGET', KEYS[3], 'seed') == memory[2]
local promised = tonumber(memory[3] or '0')
local mark = ''
if intact then
    mark = memory[2]
elseif memory[4] == run then
    mark = memory[5]
end

-- The first script that finds an incarnation intact notes the time. A failover to a replica is a new incarnation, so
-- this tells more than the uptime of the server.
local intact_seconds = false
if intact and run_id then
    local incarnation = run .. ' ' .. mark
    local since, noted = string.match(memory[10] or '', '^(%d+) (.*)$')
    if noted ~= incarnation then
        since = time[1]
        redis.pcall('HSET', KEYS[2], 'intact_since', since .. ' ' .. incarnation)
    end
    intact_seconds = math.max(time[1] - since - 1, 0)
end

-- The state contains the owner and the TTL of the lock. The lock must not last longer than this TTL. It can seem longer
-- if the clock was ahead when the lock was taken, and was corrected later. Shortening the lock is safe, because its
-- owner relies on it only for the TTL. Locks of other clients stay unchanged.
local taken = memory[7]
local owner = redis.call('GET', KEYS[1])
local taken_for = owner and taken and tonumber(string.match(taken, '^%d+'))
if taken_for and taken == string.format('%d %s', taken_for, owner) and redis.call('PTTL', KEYS[1]) > taken_for then
    redis.call('PEXPIRE', KEYS[1], taken_for)
end

local function take(value, ttl)
    redis.call('SET', KEYS[1], value, 'PX', ttl)
    if taken ~= ttl .. ' ' .. value then
        redis.call('HSET', KEYS[2], 'lease', ttl .. ' ' .. value)
    end
end

local channel, database = string.match(ARGV[1], '^(.-) ?(%d*)$')

-- All databases share their channels. So a first message names the database of the next. Earlier releases ignore it.
local function publish(message)
    if database ~= '' then
        redis.call('PUBLISH', channel, 'db ' .. database)
    end
    redis.call('PUBLISH', channel, message)
end

-- In a hand-over, a second message would let more agents campaign before they hear of the winner. The grant or release
-- of another database misleads an agent for one lease at most.
local function omit_database()
    database = ''
end

-- Records that an agent has led with this state. If the state is lost, the loss must be reported.
local led = memory[6] == '1'
local function note_led()
    if not led then
        led = true
        redis.call('HSET', KEYS[2], 'led', '1')
        publish('led')
    end
end

-- A stored record begins with its token, its sequence number, and 1 if it has results. The rest is JSON. Most scripts need
-- only the numbers, which are quicker to read.
local function numbers(record)
    local token, seq, results = string.match(record, '^(%d+) (%d+) (%d) ')
    return tonumber(token), tonumber(seq), results == '1'
end

local function decode(record)
    return cjson.decode(string.sub(record, string.find(record, '{', 1, true), -1))
end

-- Returns the record with other JSON, which contains results.
local function replace(record, json)
    return string.match(record, '^%d+ %d+ ') .. '1 ' .. cjson.encode(json)
end

-- Returns the reply of every script: whether the request was accepted, the current state of the server, and the
-- script's own result.
local function answer(accepted, body)
    owner = redis.call('GET', KEYS[1])
    return {
        accepted and 1 or 0, run, mark, (intact and 1 or 0) + (led and 2 or 0) + (full and 4 or 0), promised,
        owner, owner and redis.call('PTTL', KEYS[1]) or 0,
        time[1], time[2], intact_seconds, body or {},
    }
end

