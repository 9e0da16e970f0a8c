-- Counts a request in an organisation's month, as quota.lua does, for a Redis Cluster in which the user's bucket
-- lies in another slot. It answers whether the request is allowed, and what is left.
local quota = tonumber(ARGV[1])
local used = tonumber(redis.call('GET', KEYS[1])) or 0
if used >= quota then return {0, 0} end
if redis.call('INCR', KEYS[1]) == 1 then redis.call('EXPIREAT', KEYS[1], ARGV[2]) end
return {1, quota - used - 1}
