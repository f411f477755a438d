-- Returns the values and remaining times to live of the first of KEYS: nothing for a key that cannot be copied, and an
-- empty text for a big one.
local copies, spent = {}, 0
for i, key in ipairs(KEYS) do
  local value = read(key)
  copies[i] = value and (value[2] and pack(key, value) or '') or false
  spent = spent + (value and cost(value) or 0)
  if spent >= BUDGET then
    break
  end
end
return copies
