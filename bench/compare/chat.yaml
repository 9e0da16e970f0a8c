# The chat route of ../policy.yaml, with limits so low that no unit drains within an hour. So both counts can be verified.
version: 1
global: {limit: 5000, window: 366d, effect: revoke_session}
buckets:
  "guild:emojis:list::guild_id": {limit: 1000, window: 366d}
routes:
  GET /guilds/:guild_id/emojis: ["guild:emojis:list::guild_id"]
