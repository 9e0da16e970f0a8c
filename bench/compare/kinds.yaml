# The plain route of policy.yaml, and the same with each other kind of limit.
version: 1
global: {limit: 1000000000, window: 366d}
buckets:
  "guild:emojis:list::guild_id": {limit: 1000000000, window: 366d}
  "guild:events:list::guild_id": {limit: 1000000000, period: month}
  "guild:export::guild_id": {limit: 100, hold: 1m}
  "guild:invites::guild_id": {limit: 1000000000, fixed: 1h}
  "guild:members::guild_id": {limit: 1000000000, rolling: 2s} # so that many of its cells are in use
  "guild:bans::guild_id": {limit: 1000000000, period: month, refund_on: [4xx]}
routes:
  GET /guilds/:guild_id/bans: ["guild:bans::guild_id"]
  GET /guilds/:guild_id/emojis: ["guild:emojis:list::guild_id"]
  GET /guilds/:guild_id/events: ["guild:events:list::guild_id"]
  GET /guilds/:guild_id/export: ["guild:export::guild_id"]
  GET /guilds/:guild_id/invites: ["guild:invites::guild_id"]
  GET /guilds/:guild_id/members: ["guild:members::guild_id"]
