-- For the scripts that delete finished jobs. `job` is the key of a job.
-- luacheck: ignore delete_job

---@param job string
local function delete_job(job) ---@diagnostic disable-line: unused-function, unused-local
  redis.call('DEL', job, job .. ':logs', job .. ':dependencies', job .. ':processed', job .. ':failed',
        job .. ':unsuccessful')
end
