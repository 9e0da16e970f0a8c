# A request of this policy counts in three partitions, and its answer has five headers.
version: 1
mode: in_order
global: {limit: 1000000000, window: 366d, effect: revoke_session}
buckets:
  user: {limit: 1000000000, window: 366d}
  team: {limit: 1000000000, window: 366d, key: [params.org]}
  address: {limit: 1000000000, window: 366d, key: [ip64]}
routes:
  GET /orgs/:org/projects: [user, team, address]
response:
  headers:
    X-RateLimit-Limit: "{limit}"
    X-RateLimit-Remaining: "{remaining}"
    X-RateLimit-Used: "{used}"
    X-RateLimit-Reset: "{reset_unix}"
    X-RateLimit-Resource: "{bucket}"
