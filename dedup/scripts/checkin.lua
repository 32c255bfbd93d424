-- Keeps the list of replicas that remember records, and passes an operator's recall to them. See redis_checkin.go.
--
-- KEYS[1]  the latest recall, "serial previous-serial scope", and then a line for each replica,
--          "name expires position confirmed-serial". Times are in milliseconds, and the scope is in hexadecimal.
--          Every release reads and writes this form.
-- ARGV     the key's lifetime, and one of:
--   check-in  name, lease, position, serial, the position of its last check-in
--             returns the clock, the position that was found or -1, and the key's new value
--   recall    serial or 0, scope
--             returns the serial, which is 0 until the recall is posted, and how many replicas it waits for
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

local found = redis.call('GET', KEYS[1]) or ''
local serial, previous, scope = string.match(found, '^(%d+) (%d+) (%x+)')
serial, previous, scope = tonumber(serial) or 0, tonumber(previous) or 0, scope or '00'

local checks_in = ARGV[2] == 'check-in'
local last_position = -1
local lines, confirmations = {}, {}
for line, name, expires, position, confirmed in string.gmatch(found, '(\n(%S+) (%d+) (%d+) (%d+))') do
  if checks_in and name == ARGV[3] then
    last_position = tonumber(position)
  elseif tonumber(expires) > now then
    table.insert(lines, line)
    table.insert(confirmations, tonumber(confirmed))
  end
end

local function value()
  return string.format('%.0f %.0f %s', serial, previous, scope) .. table.concat(lines)
end

if checks_in then
  -- After a loss the position is 0, until the replica has written its records again. So the other replicas can wait for
  -- that, and the replica still learns of the loss if this reply does not reach it.
  local position = last_position < tonumber(ARGV[7]) and '0' or ARGV[5]

  -- The replica's serial may be from data that the server has lost. Then it confirms nothing.
  local confirmed = tonumber(ARGV[6]) == serial and serial or 0

  table.insert(lines, string.format('\n%s %.0f %s %.0f', ARGV[3], now + ARGV[4], position, confirmed))
  local written = value()
  redis.call('SET', KEYS[1], written, 'PX', ARGV[1])
  return string.format('%.0f %.0f ', now, last_position) .. written
end

local function count_unconfirmed(awaited)
  local count = 0
  for _, confirmed in ipairs(confirmations) do
    if confirmed < awaited then
      count = count + 1
    end
  end
  return count
end

local awaited = tonumber(ARGV[3])
if awaited == 0 or (serial ~= awaited and previous ~= awaited) then -- the recall is new, or the server may have lost it
  -- A replica that misses a recall drops all that it remembers, so the latest stays until all have read it.
  local unread = count_unconfirmed(serial)
  if unread > 0 then
    return string.format('0 %d', unread)
  end

  serial, previous, scope = math.max(now, serial + 1), serial, ARGV[4]
  awaited = serial

  -- A full server refuses this write but deletes records, so the write may fail if no replica is listed.
  local write = #lines > 0 and redis.call or redis.pcall
  write('SET', KEYS[1], value(), 'PX', ARGV[1])
end

return string.format('%.0f %d', awaited, count_unconfirmed(awaited))
