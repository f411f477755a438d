-- Selects the runs of a period from many histories, so that other rows need not leave Redis. It changes nothing.
--   KEYS  for each history, its list of other runs and its list of failures
--   ARGV  1 "summary" or "rows", 2 and 3 start and end of the period in ms, 4 number of slots of a timeline,
--         5 "1" if only failures are wanted, 6 number of rows in an answer, 7 maximum length of a list,
--         8 end of the oldest row to keep, 9 number of rows that stay at any age, 10 earliest end to return
-- Returns a list of texts for each history that it has read, and the ends of the newest wanted rows. The texts are the
-- wanted rows, or one summary as JSON: [number of wanted rows, end of the newest one, timeline].
local function number(index)
    return (assert(tonumber(ARGV[index])))
end
local wants_rows, since, slots, only_failed = ARGV[1] == 'rows', number(2), number(4), ARGV[5] == '1'
local period = math.max(1, number(3) - since)
local max_rows, max_length, oldest, min_rows, min_end = number(6), number(7), number(8), number(9), number(10)

-- A script blocks all other clients. After this many rows, it leaves the remaining histories to the next call. A long
-- row counts several times.
local budget, ROW_BYTES = 3000, 2000
local PAGE = 16

-- Returns a field without the cost of parsing JSON. A message cannot imitate one, because its quotes are escaped.
local function field(text, opening)
    local _, last = string.find(text, opening, 1, true)
    return last and string.match(text, '^[^"]*', last + 1)
end

-- Adds the rows of the period to `rows`. A list has the order of writing, which is only roughly that of the ends.
-- So one older row does not stop the search, but a whole page does.
local function read(rows, key, page, is_failure)
    for first = 0, max_length - 1, page do
        local texts = redis.call('LRANGE', key, first, math.min(first + page, max_length) - 1)
        local before = #rows
        for _, text in ipairs(texts) do
            budget = budget - 1 - #text / ROW_BYTES
            local time = tonumber(string.match(text, '^%d+') or '')
            local result = time and time >= since and field(text, '"result":"')
            if result then
                -- Two rows of one run have this in common.
                local start = field(text, '"start":"') or field(text, '"trigger":"') or field(text, '"tick":"') or ''
                rows[#rows + 1] = {text = text, time = time, result = result, start = start, is_failure = is_failure}
            end
        end
        if #texts < page or #rows == before then
            return
        end
    end
end

local function identity(row)
    local trigger = field(row.text, '"trigger":"')
    local tick = not trigger and field(row.text, '"tick":"')
    local id = trigger or field(row.text, '"backfill":"') or field(row.text, '"revision":"')
    return table.concat({tick or '', id or '', row.start, field(row.text, '"pod":"') or ''}, '"')
end

-- Keeps the first row of a run that two leaders wrote, and drops expired rows, as `combine` does in the agent.
local function combine(rows)
    local starts, is_clean = {}, true
    for _, row in ipairs(rows) do
        is_clean = is_clean and not starts[row.start] and row.time >= oldest
        starts[row.start] = true
    end
    if is_clean then
        return rows
    end

    table.sort(rows, function(one, other) return one.time < other.time end)
    local seen, runs, kept = {}, {}, {}
    for _, row in ipairs(rows) do
        local id = identity(row)
        if not seen[id] then
            seen[id] = true
            runs[#runs + 1] = row
        end
    end
    for index, row in ipairs(runs) do
        if row.time >= oldest or index > #runs - min_rows then
            kept[#kept + 1] = row
        end
    end
    return kept
end

local function outranks(row, other)
    if row.is_failure ~= other.is_failure then
        return row.is_failure
    end
    return row.time > other.time
end

local function slot_of(time)
    return math.max(0, math.min(slots - 1, math.floor((time - since) * slots / period)))
end

-- Returns the row before which a full list may have dropped others, as `complete_since` does in the agent.
local function oldest_of_full_list(rows)
    local counts, firsts, found = {}, {}, nil
    for _, row in ipairs(rows) do
        counts[row.is_failure] = (counts[row.is_failure] or 0) + 1
        if not firsts[row.is_failure] or row.time < firsts[row.is_failure].time then
            firsts[row.is_failure] = row
        end
    end
    for is_failure, row in pairs(firsts) do
        if counts[is_failure] >= max_length and (not found or row.time > found.time) then
            found = row
        end
    end
    return found
end

-- Returns the JSON of a `Lane`. `cut` is the row before which it may lack runs.
local function timeline(rows, cut)
    local successes, others = {}, {}
    for _, row in ipairs(rows) do
        if row.result == 'Done' then
            successes[slot_of(row.time)] = true
        else
            local missed_for = row.result == 'Missed' and tonumber(string.match(row.text, '"periodMs":(%d+)') or '')
            for slot = slot_of(row.time - (missed_for or 0)), slot_of(row.time) do
                if not others[slot] or outranks(row, others[slot]) then
                    others[slot] = row
                end
            end
        end
    end
    local bits, marks = 0, {}
    for slot in pairs(successes) do
        bits = bits + 2 ^ slot
    end
    for slot, row in pairs(others) do
        marks[tostring(slot)] = {row.result, field(row.text, '"end":"')}
    end
    local complete_since = cjson.encode(cut and field(cut.text, '"end":"') or cjson.null)
    -- cjson would round the bits to 14 digits.
    return string.format('{"succeeded":%.0f,"others":%s,"completeSince":%s}', bits, cjson.encode(marks), complete_since)
end

local histories, ends = {}, {}
for index = 1, #KEYS, 2 do
    local rows = {}
    read(rows, KEYS[index], PAGE, false)
    -- Missed ticks are written long after their time, and must not hide a newer failure.
    read(rows, KEYS[index + 1], max_length, true)
    local cut = oldest_of_full_list(rows)
    rows = combine(rows)

    local texts, newest = {}, 0
    for _, row in ipairs(rows) do
        if row.is_failure or not only_failed then
            texts[#texts + 1] = row.text
            if row.time >= min_end then
                ends[#ends + 1] = row.time
            end
            newest = math.max(newest, row.time)
        end
    end
    if not wants_rows and #rows > 0 then
        texts = {string.format('[%d,%.0f,%s]', #texts, newest, timeline(rows, cut))}
    end
    histories[#histories + 1] = texts
    if budget <= 0 then
        break
    end
end
if wants_rows then
    return {histories, {}}
end
table.sort(ends)
return {histories, {unpack(ends, math.max(1, #ends - max_rows + 1))}}
