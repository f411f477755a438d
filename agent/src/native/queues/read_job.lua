-- Returns the state of a job and its fields, or nothing if there is no such job. Each text may be huge, so it is cut.
-- It never searches the list of waiting jobs, which may have millions.
--   ARGV  start of the queue's keys, id, maximum length of each end of a text, and of the stack
---@diagnostic disable: undefined-global
---@type string, string
local root, id = ARGV[1], ARGV[2]
local max_text, max_stack = math.floor(tonumber(ARGV[3]) or 0), math.floor(tonumber(ARGV[4]) or 0)

--- Returns the state, and the job's score in the set of that state.
---@return string, string?
local function find_state()
  for _, set in ipairs({'failed', 'completed', 'delayed', 'waiting-children'}) do
    local score = redis.call('ZSCORE', root .. set, id)
    if score then return set, score end
  end
  -- This list is only as long as the concurrency of the workers. Redis 5 has no LPOS.
  for _, active in ipairs(redis.call('LRANGE', root .. 'active', 0, -1)) do
    if active == id then return 'active' end
  end
  return 'waiting'
end

---@param stacks string? JSON with the stack of each attempt
---@return string?
local function last_stack(stacks)
  -- The stacks of many attempts would take milliseconds to parse, and only the last one counts.
  local last = stacks and #stacks > 65536 and string.match(string.sub(stacks, -65536), '^.*[^\\]","(.*)$')
  if last then stacks = '["' .. last end
  -- Half a surrogate pair is valid for JavaScript, but not for this parser. Then the stacks stay JSON.
  local is_json, list = pcall(cjson.decode, stacks or '[]')
  if not is_json then return stacks end
  return type(list) == 'table' and type(list[#list]) == 'string' and list[#list] or ''
end

-- An id may be the name of another key, such as `wait`.
---@type string[]
local job = redis.pcall('HMGET', root .. id, 'failedReason', 'name', 'attemptsMade', 'atm', 'timestamp', 'processedOn',
  'stacktrace', 'stc', 'stalledCounter')
local state, score = find_state()
if state == 'waiting' and not job[5] then return false end

local stalls = job[8] or job[9]
local count = state == 'failed' and all_stalls(stalls) or count_stalls(root .. id, stalls, state == 'active')
return {
  state, score or '', ends(job[1], max_text), ends(job[2], max_text), ends(job[3] or job[4], max_text),
  ends(job[5], max_text), ends(job[6], max_text), ends(last_stack(job[7]), max_stack),
  tostring(count), tostring((tonumber(stalls) or 0) >= ABOVE_LIMIT),
}
