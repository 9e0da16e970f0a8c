# In the style of GitHub's REST API.
version: 1
mode: all # a request that a later bucket refuses spends nothing in core
buckets:
  public:  {limit: 60, period: hour, key: [anonymous], status: 403}
  core:    {limit: 5000, period: hour, key: [account], optional: true, status: 403, flags: {ENTERPRISE: 15_000}}
  # Only requests with an Actions token have this parameter.
  actions: {limit: 1000, period: hour, key: [params.token_repository], optional: true, status: 403}
  running: {limit: 100, hold: 1m}
  # For each endpoint. A read costs 1, a write 5.
  points:  {limit: 900, window: 1m, key: [caller, route], counts: cost}
  content_minute: {limit: 80, window: 1m}
  content_hour:   {limit: 500, window: 1h}
routes:
  POST /repos/:owner/:repo/issues: [public, core, actions, running, points, content_minute, content_hour]
  GET /zen: &endpoint [public, core, actions, running, points]
  PATCH /user: *endpoint
  GET /repos/:owner/:repo: *endpoint
  POST /graphql: *endpoint
  GET /rate_limit: []
  # Without points: all paths here would share one count. List each endpoint that needs its own.
  "*": [public, core, actions, running]
response:
  headers:
    x-ratelimit-limit: "{actions|core|public.limit}"
    x-ratelimit-remaining: "{actions|core|public.remaining}"
    x-ratelimit-used: "{actions|core|public.used}"
    x-ratelimit-reset: "{actions|core|public.reset_unix}"
    x-ratelimit-resource: core
  refusal:
    body: {message: API rate limit exceeded}
