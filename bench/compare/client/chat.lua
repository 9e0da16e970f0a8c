-- Decides the chat route: the caller's global bucket, and then its bucket of the route. Both are leaky, as in gcra.lua.
-- As in weir, a request that the route's bucket refuses has spent a unit of the global one. It answers as quota.lua does:
-- whether the request is allowed, how long to wait, and of each limit what is left and when all is back.
local clock = redis.call('TIME')
local now = clock[1] * 1000000 + clock[2]
local global_every, every = tonumber(ARGV[1]), tonumber(ARGV[3])
local global_full, full = global_every * ARGV[2], every * ARGV[4]
local stored = redis.call('MGET', KEYS[1], KEYS[2])
local global, route = (tonumber(stored[1]) or now) - now, (tonumber(stored[2]) or now) - now -- until each is empty
if global < 0 then global = 0 end
if route < 0 then route = 0 end
local allowed, wait = 0, global + global_every - global_full
if wait <= 0 then
  global = global + global_every
  -- A key lives for a whole window. One that ended with its last unit would expire during another side's turn.
  redis.call('SET', KEYS[1], string.format('%.0f', now + global), 'PX', math.ceil(global_full / 1000))
  wait = route + every - full
end
if wait <= 0 then
  allowed, wait, route = 1, 0, route + every
  redis.call('SET', KEYS[2], string.format('%.0f', now + route), 'PX', math.ceil(full / 1000))
end
return {allowed, wait, math.floor((global_full - global) / global_every), global, math.floor((full - route) / every), route}
