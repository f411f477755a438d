-- For the scripts that read or raise the number of times that a job has lost its worker. BullMQ fails a job whose
-- number passes `maxStalledCount`, which is 1,000 in CabloyJS and Vona. The field is `stc`, or `stalledCounter` in
-- earlier versions.

--- Number that is above any limit. A raised number is the former stalls times this, plus the later ones.
local ABOVE_LIMIT = 1000000000

--- Returns the stalls since the number was last raised.
---@param job string key of the job
---@param number string? value of its field
---@param is_active boolean
---@return integer
---@diagnostic disable-next-line: unused-function, unused-local
local function count_stalls(job, number, is_active) -- luacheck: ignore 211
  local stalls = math.floor(tonumber(number) or 0) % ABOVE_LIMIT
  -- Only a worker counts a stall, and none may be left. The expired lock shows it earlier.
  if stalls > 0 and is_active and redis.call('EXISTS', job .. ':lock') == 0 then return stalls + 1 end
  return stalls
end

--- Returns the stalls before and after the number was raised.
---@param number string?
---@return integer
local function all_stalls(number)
  local stored = math.floor(tonumber(number) or 0)
  return math.floor(stored / ABOVE_LIMIT) + stored % ABOVE_LIMIT
end

--- Lets BullMQ fail the job at its next stall. Returns the name of the field, if the job has ever stalled.
---@param job string key of the job
---@return string?
---@diagnostic disable-next-line: unused-function, unused-local
local function raise_stalls(job) -- luacheck: ignore 211
  local numbers = redis.call('HMGET', job, 'stc', 'stalledCounter')
  local field = numbers[1] and 'stc' or numbers[2] and 'stalledCounter' or nil
  local raised = math.max(1, all_stalls(numbers[1] or numbers[2])) * ABOVE_LIMIT
  if field then redis.call('HSET', job, field, string.format('%.0f', raised)) end
  return field
end
