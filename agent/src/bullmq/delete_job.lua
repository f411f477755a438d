-- Functions for the scripts that delete finished jobs. `job` is the key of a job.

--- A parent waits for its failed child, and a child cannot finish without its failed parent.
---@param job string
---@return boolean
local function is_in_open_flow(job) ---@diagnostic disable-line: unused-function, unused-local
  local parent = redis.call('HMGET', job, 'parentKey')[1] or job
  return redis.pcall('EXISTS', job .. ':dependencies', parent .. ':dependencies') ~= 0
end

---@param job string
local function delete_job(job) ---@diagnostic disable-line: unused-function, unused-local
  redis.call('DEL', job, job .. ':logs', job .. ':dependencies', job .. ':processed', job .. ':failed',
        job .. ':unsuccessful')
end
