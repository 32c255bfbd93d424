-- Renews a marker, and notes in it if the server has lost what the caller wrote last time.
-- See dataloss_marker.go, and sql_marker.go for its twin.
--
-- KEYS[1]  the marker: "created count lost cause", with times in milliseconds. Later versions may add words.
-- ARGV     its lifetime; created, count and lost as the caller last saw them, or zeros; 1 if the server has evicted keys since.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local seenCreated, seenCount, seenLost = tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])

local created, count, lost, cause = string.match(redis.call('GET', KEYS[1]) or '', '^(%d+) (%d+) (%d+) (%S+)')
created, count, lost = tonumber(created), tonumber(count) or 0, tonumber(lost) or 0

local found
if seenCreated > 0 and created ~= seenCreated then
  found = 'emptied'
elseif count < seenCount then
  found = 'rolled-back'
elseif ARGV[5] == '1' then
  found = 'evicted'
end
if found and lost <= seenLost then -- otherwise another replica has noted it
  lost, cause = math.max(now, seenLost + 1), found
end

local value = string.format('%.0f %.0f %.0f %s', created or now, count + 1, lost, cause or 'none')
redis.call('SET', KEYS[1], value, 'PX', ARGV[1])
return value
