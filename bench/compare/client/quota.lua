-- Decides the README's request: a leaky bucket for the user, as in gcra.lua, and a counter for the
-- organisation's month. A refused request spends neither. It answers what a caller needs to write headers:
-- whether the request is allowed, how long to wait, and of each limit what is left and when all is back.
local clock = redis.call('TIME')
local now = clock[1] * 1000000 + clock[2]
local every, limit, quota, ends = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
local full, month = every * limit, ends * 1000000 - now
local stored = redis.call('MGET', KEYS[1], KEYS[2])
local tat, used = tonumber(stored[1]) or now, tonumber(stored[2]) or 0
if tat < now then tat = now end
local after = tat + every
if used >= quota or after - now > full then
  local wait = used >= quota and month or after - now - full
  return {0, wait, math.floor((full - (tat - now)) / every), tat - now, quota - used, month}
end
-- The key lives for a whole window. One that ended with its last unit would expire during another side's turn.
redis.call('SET', KEYS[1], string.format('%.0f', after), 'PX', math.ceil(full / 1000))
if redis.call('INCR', KEYS[2]) == 1 then redis.call('EXPIREAT', KEYS[2], ARGV[4]) end
return {1, 0, math.floor((full - (after - now)) / every), after - now, quota - used - 1, month}
