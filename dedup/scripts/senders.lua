-- Keeps the list of the replicas that may have requests in flight for one queue. See dataloss_senders.go.
--
-- KEYS[1]  a line for each replica: its name, and how many deliveries it can have sent without acking them
-- ARGV     the key's lifetime; the line to add, or ''; the names to remove
-- Returns the list. It is only read if there is nothing to add or remove.
local found = redis.call('GET', KEYS[1]) or ''
if ARGV[2] == '' and #ARGV == 2 then
  return found
end

local removed = {[string.match(ARGV[2], '^%S*')] = true}
for i = 3, #ARGV do
  removed[ARGV[i]] = true
end

local lines = {}
for line, name in string.gmatch(found, '((%S+) [^\n]*\n)') do
  if not removed[name] then
    table.insert(lines, line)
  end
end

local list = table.concat(lines) .. ARGV[2]
if list == '' then
  redis.call('DEL', KEYS[1])
else
  redis.call('SET', KEYS[1], list, 'PX', ARGV[1])
end
return list
