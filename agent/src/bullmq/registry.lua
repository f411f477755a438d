-- Reads one page of the registry of queues. Returns nothing if no pod fills it. Otherwise returns the next cursor,
-- 1 if the registry has the mark of a whole scan, and the names of the queues that have one of the wanted keys.
--   KEYS  the registry
--   ARGV  the cursor, the mark, start of the keys of all queues, end of the wanted names, and ends of the wanted keys
local cursor, mark, root, name_end = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
if redis.call('HLEN', KEYS[1]) == 0 then
  return nil
end

-- A script blocks all other clients. A page of this size takes a few milliseconds.
local PAGE = 2000
local page = redis.call('HSCAN', KEYS[1], cursor, 'COUNT', PAGE)
local fields, names = page[2], {}
for index = 1, #fields, 2 do
  local name = fields[index]
  if name ~= mark and string.sub(name, #name - #name_end + 1) == name_end then
    for suffix = 5, #ARGV do
      if redis.call('EXISTS', root .. name .. ARGV[suffix]) == 1 then
        names[#names + 1] = name
        break
      end
    end
  end
end
return {page[1], redis.call('HEXISTS', KEYS[1], mark), names}
