-- For the scripts that read errors, which may have many megabytes. `foreign_text::ends` does the same in the agent.

--- Returns at most `length` bytes of each end of a text. Knex and others write the cause of an error last.
---@param text string?
---@param length integer
---@return string
---@diagnostic disable-next-line: unused-function, unused-local
local function ends(text, length) -- luacheck: ignore 211
  if not text or #text <= 2 * length then return text or '' end
  -- The first word may be the rest of a URL, in which the agent's filter would not recognize a secret.
  local last = string.gsub(string.sub(text, -length), '^[\128-\191]*[!-~]*', '')
  return string.sub(text, 1, length) .. ' … ' .. last
end
