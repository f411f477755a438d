-- Seeds an amnesiac server (PROTOCOL 7d). ARGV: 2 run ID, 3 mark, 4 promised token, 5 whether an agent has led, then ID
-- and value of each record.
if intact or run ~= ARGV[2] or mark ~= ARGV[3] then
    return answer(false)
end
redis.call('DEL', KEYS[2], KEYS[3])
-- Redis may evict one key and keep the other. The state is valid only if both exist.
redis.call('HSET', KEYS[3], 'seed', mark)
for i = 6, #ARGV, 2 do
    redis.call('HSET', KEYS[3], ARGV[i], ARGV[i + 1])
end
redis.call('HSET', KEYS[2], 'run', run, 'mark', mark, 'promised', ARGV[4], 'led', ARGV[5],
    'lease', taken or '', 'format', FORMAT)
intact = true
led = ARGV[5] == '1'
promised = tonumber(ARGV[4])
return answer(true)
