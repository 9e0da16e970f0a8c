# What the load generator asks weir to limit. Nothing to speak of drains in these
# windows while a run lasts, so that what may be admitted is known exactly.
version: 1
global: {limit: 1000000000, window: 366d, effect: revoke_session}
buckets:
  "guild:emojis:list::guild_id": {limit: 1000000000, window: 366d}
  "guild:members:list::guild_id": {limit: 100, window: 366d}
  "guild:audit:list::guild_id": {limit: 1, window: 366d}
  "guild:widget::guild_id": {limit: 1, window: 366d, exempt_from_global: true}
routes:
  GET /guilds/:guild_id/emojis: ["guild:emojis:list::guild_id"]
  GET /guilds/:guild_id/members: ["guild:members:list::guild_id"]
  GET /guilds/:guild_id/audit-log: ["guild:audit:list::guild_id"]
  GET /guilds/:guild_id/widget: ["guild:widget::guild_id"]
