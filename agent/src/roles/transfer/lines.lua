--- Returns the number of line breaks in a text, up to `most`. `string.gsub` would match a pattern at each byte.
---@param text string
---@param most number
---@return integer
---@diagnostic disable-next-line: unused-function, unused-local
local function count_lines(text, most) -- luacheck: ignore 211
  local count, at = 0, string.find(text, '\n', 1, true)
  while at and count < most do
    count, at = count + 1, string.find(text, '\n', at + 1, true)
  end
  return count
end
