-- Functions for the records of a copy. A record describes an original as the last pass has seen it: the digest of its
-- value, and its expiry by this server's clock, or 0 without one. A copy that differs from its record was changed by
-- the app on this server, and so is newer than its original.
--   KEYS  the records by their keys, and those of the script that follows
local records, now = KEYS[1], clock()

-- Two readings of one expiry differ by the time that they take, in ms.
local TOLERANCE = 1000

---@param ttl number result of PTTL
---@return number
local function expiry_after(ttl)
  return ttl == -1 and 0 or now + math.max(ttl, 1)
end

---@param one number
---@param other number
---@return boolean
local function is_same_expiry(one, other)
  return math.abs(one - other) <= TOLERANCE
end

--- Returns whether an expiry explains that a key is gone. Otherwise the app has deleted the key.
---@param expiry number
---@return boolean
local function has_expired(expiry)
  return expiry ~= 0 and expiry <= now + TOLERANCE
end

---@param key string
---@return string? digest
---@return number expiry
---@diagnostic disable-next-line: unused-function, unused-local
local function read_record(key) -- luacheck: ignore 211
  local digest, expiry = string.match(redis.call('HGET', records, key) or '', '^(%S+) ?(%d*)')
  return digest, tonumber(expiry) or 0
end

---@param key string
---@param digest string
---@param ttl number
local function write_record(key, digest, ttl)
  redis.call('HSET', records, key, digest .. ' ' .. string.format('%.0f', expiry_after(ttl)))
end

---@param key string
---@param ttl number
local function set_ttl(key, ttl)
  if ttl == -1 then
    redis.call('PERSIST', key)
  else
    redis.call('PEXPIRE', key, math.max(ttl, 1))
  end
end

--- Returns whether the value of an original must be written here. If not, updates the record, and passes a new time to
--- live on to an unchanged copy.
---@param state string key of the move's state, which counts the originals that never get a copy
---@param key string
---@param ttl number time to live of the original
---@param there string digest of the original
---@param here string? digest of the key on this server
---@param last string? digest in the record
---@param expiry number expiry in the record
---@return boolean
---@diagnostic disable-next-line: unused-function, unused-local
local function needs_value(state, key, ttl, there, here, last, expiry) -- luacheck: ignore 211
  if not here then
    -- If the app has deleted the copy, as at a sign-out through a new pod, only a newer value comes back.
    if there ~= last or has_expired(expiry) then
      return true
    end
  elseif here == last and there ~= last then
    return true
  end

  if here and here ~= there and not last then
    -- The app has written the key before its first copy, for example by adding one field to a hash that was missing.
    redis.call('HINCRBY', state, 'overtaken', 1)
  end

  local has_new_expiry = not is_same_expiry(expiry_after(ttl), expiry)
  if here == there and not last then
    -- This server may have begun as a backup, and the app has extended the session since.
    local own = redis.call('PTTL', key)
    if own ~= -1 and (ttl == -1 or ttl > own) then
      set_ttl(key, ttl)
    end
  elseif here == there and here == last and has_new_expiry then
    if is_same_expiry(expiry_after(redis.call('PTTL', key)), expiry) then
      set_ttl(key, ttl)
    end
  end
  if has_new_expiry or there ~= last then
    write_record(key, there, ttl)
  end
  return false
end
