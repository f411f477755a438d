-- Returns random keys, each with its size. Leaves out keys that have just expired.
--   ARGV  number of keys, maximum number of fields to measure in one key
local sample = {}
for _ = 1, assert(tonumber(ARGV[1])) do
  local key = redis.call('RANDOMKEY')
  local bytes = key and redis.call('MEMORY', 'USAGE', key, 'SAMPLES', ARGV[2])
  if bytes then
    sample[#sample + 1] = {key, bytes}
  end
end
return sample
