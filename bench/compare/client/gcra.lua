-- Decides one check as weir does: one instant for each key, exact to the microsecond
-- of Redis's clock. It answers what a caller needs to write headers.
local clock = redis.call('TIME')
local now = clock[1] * 1000000 + clock[2]
local every, limit = tonumber(ARGV[1]), tonumber(ARGV[2])
local full = every * limit
local tat = tonumber(redis.call('GET', KEYS[1])) or now
if tat < now then tat = now end
local after = tat + every
if after - now > full then
  return {0, math.floor((full - (tat - now)) / every), after - now - full, tat - now}
end
-- The key lives for a whole window. One that ended with its last unit would expire during another side's turn.
redis.call('SET', KEYS[1], string.format('%.0f', after), 'PX', math.ceil(full / 1000))
return {1, math.floor((full - (after - now)) / every), 0, after - now}
