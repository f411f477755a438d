-- Reads the registry of queues. Returns nothing if no pod fills it. Otherwise returns 1 if it has the mark of a whole
-- scan, and the names of the queues that have one of the wanted keys.
--   KEYS  the registry
--   ARGV  the mark, start of the keys of all queues, end of the wanted names, and ends of the wanted keys
local mark, root, name_end = ARGV[1], ARGV[2], ARGV[3]
local fields = redis.call('HGETALL', KEYS[1])
if #fields == 0 then
  return nil
end

local is_scanned, names = 0, {}
for index = 1, #fields, 2 do
  local name = fields[index]
  if name == mark then
    is_scanned = 1
  elseif string.sub(name, #name - #name_end + 1) == name_end then
    for suffix = 4, #ARGV do
      if redis.call('EXISTS', root .. name .. ARGV[suffix]) == 1 then
        names[#names + 1] = name
        break
      end
    end
  end
end
return {is_scanned, names}
