# The plain route of policy.yaml, and the same with a period and with slots.
version: 1
global: {limit: 1000000000, window: 366d}
buckets:
  "guild:emojis:list::guild_id": {limit: 1000000000, window: 366d}
  "guild:events:list::guild_id": {limit: 1000000000, period: month}
  "guild:export::guild_id": {limit: 100, hold: 1m}
routes:
  GET /guilds/:guild_id/emojis: ["guild:emojis:list::guild_id"]
  GET /guilds/:guild_id/events: ["guild:events:list::guild_id"]
  GET /guilds/:guild_id/export: ["guild:export::guild_id"]
