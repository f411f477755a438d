--- Returns whether a queue keeps its waiting jobs in the list `paused` during a pause. BullMQ 6 leaves them in `wait`.
--- If an earlier version has paused the queue, that list exists, and its resume would overwrite `wait`.
---@param meta string key of the queue's settings
---@param paused string key of that list
---@return boolean
---@diagnostic disable-next-line: unused-function, unused-local
local function has_paused_list(meta, paused) -- luacheck: ignore 211
    local major = tonumber(string.match(redis.call('HMGET', meta, 'version')[1] or '', '^bullmq:(%d+)'))
    return not major or major < 6 or redis.call('EXISTS', paused) == 1
end
