# The plain route of policy.yaml, with a monthly quota in place of its leaky bucket.
version: 1
global: {limit: 1000000000, window: 366d, effect: revoke_session}
buckets:
  "guild:events:list::guild_id": {limit: 1000000000, period: month}
routes:
  GET /guilds/:guild_id/events: ["guild:events:list::guild_id"]
