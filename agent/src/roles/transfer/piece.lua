-- Runs a command that reads a part of KEYS[1]. Returns the memory that the agent needs for the reply, and the reply
-- unless that is too much. Nobody knows the size of an element before the server has read it.
--   ARGV  the maximum size, the size that the agent adds for each line, the command, and its arguments after the key.
--         A scan takes `AFTER <digest>` as its last ones. See `next_entry`.
local key, limit, line_cost, command = KEYS[1], assert(tonumber(ARGV[1])), assert(tonumber(ARGV[2])), ARGV[3]

-- Fields that a copy needs from each subcommand of XINFO. The others include whole entries.
local INFO_FIELDS = {
  STREAM = {
    'last-generated-id', 'entries-added', 'max-deleted-entry-id', 'idmp-duration', 'idmp-maxsize', 'pids-tracked',
  },
  GROUPS = {'name', 'last-delivered-id', 'entries-read'},
  CONSUMERS = {'name'},
}

---@diagnostic disable: undefined-global
---@param reply any
---@return number
local function size_of(reply)
  if type(reply) == 'string' then
    local inner_lines = #reply <= limit and count_lines(reply, limit / line_cost) or 0
    return #reply + (2 + inner_lines) * line_cost
  end
  local size = line_cost
  if type(reply) == 'table' then
    for _, element in ipairs(reply) do
      size = size + size_of(element)
    end
  end
  return size
end

-- Returns the values of these fields in each row, and false for a field that this version lacks.
---@param rows table[]
---@param names string[]
---@return table
local function select_fields(rows, names)
  local values = {}
  for _, row in ipairs(rows) do
    local fields = {}
    for i = 1, #row, 2 do
      fields[row[i]] = row[i + 1]
    end
    for _, name in ipairs(names) do
      values[#values + 1] = fields[name] or false
    end
  end
  return values
end

-- Returns the cursor of a scan, the one entry whose name has the next digest after `after`, and that digest. The
-- order of the entries can change between two calls.
---@param scanned table
---@param after string
---@return table
local function next_entry(scanned, after)
  local entries, step, entry, lowest = scanned[2], command == 'SSCAN' and 1 or 2, {}, nil
  for i = 1, #entries, step do
    local digest = redis.sha1hex(entries[i])
    if digest > after and (not lowest or digest < lowest) then
      entry, lowest = {unpack(entries, i, i + step - 1)}, digest
    end
  end
  return {scanned[1], entry, lowest or false}
end

local reply
if string.find(command, 'SCAN$') and ARGV[7] == 'AFTER' then
  reply = next_entry(redis.call(command, key, unpack(ARGV, 4, 6)), ARGV[8])
elseif command == 'XINFO' then
  reply = redis.pcall('XINFO', ARGV[4], key, unpack(ARGV, 5))
else
  reply = redis.pcall(command, key, unpack(ARGV, 4))
end

if type(reply) == 'table' and reply.err then
  -- The app may delete a stream or a group between two pieces.
  if not string.find(reply.err, 'NOGROUP') and not string.find(reply.err, 'no such key') then
    return reply
  end
  reply = {}
elseif not reply then
  -- DUMP of a key that is gone. False would mean that it is too large.
  reply = ''
elseif command == 'XINFO' then
  reply = select_fields(ARGV[4] == 'STREAM' and {reply} or reply, INFO_FIELDS[ARGV[4]])
end

local size = size_of(reply)
return {size, size <= limit and reply}
