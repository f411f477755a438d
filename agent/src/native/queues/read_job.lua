-- Returns the error, name, attempts, two times and the newest stack of a job. Each may be huge, so it is cut.
--   KEYS  the job
--   ARGV  maximum length of a text, and of the stack
---@type string[]
local job = redis.call('HMGET', KEYS[1], 'failedReason', 'name', 'attemptsMade', 'atm', 'timestamp', 'processedOn',
  'stacktrace')

---@param text string?
---@param length string
---@return string
local function cut(text, length) return string.sub(text or '', 1, math.floor(tonumber(length) or 0)) end

-- The stacks of many attempts would take milliseconds to parse, and only the last one counts.
local last = job[7] and #job[7] > 65536 and string.match(string.sub(job[7], -65536), '^.*[^\\]","(.*)$')
if last then job[7] = '["' .. last end

-- Half a surrogate pair is valid for JavaScript, but not for this parser. Then the stacks stay JSON.
local is_json, stacks = pcall(cjson.decode, job[7] or '[]')
local stack = job[7]
if is_json then stack = type(stacks) == 'table' and type(stacks[#stacks]) == 'string' and stacks[#stacks] or '' end
return {
  cut(job[1], ARGV[1]), cut(job[2], ARGV[1]), cut(job[3] or job[4], ARGV[1]), cut(job[5], ARGV[1]),
  cut(job[6], ARGV[1]), cut(stack, ARGV[2]),
}
