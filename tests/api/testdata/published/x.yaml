# The published limits of X. A post that is read twice in a day counts twice.
version: 1
buckets:
  lookups: {limit: 1, fixed: 15m, key: [caller, route], flags: {BASIC: 15, PRO: 900}}
  posts: {limit: 17, window: 1d, flags: {BASIC: 100, PRO: {limit: 100, window: 15m}}}
  searches: {limit: 300, fixed: 15m, flags: {APP_ONLY: 450}}
routes:
  GET /2/tweets: [lookups]
  GET /2/tweets/:id: [lookups]
  POST /2/tweets: [posts]
  GET /2/tweets/search/recent: [searches]
response:
  headers: {x-rate-limit-limit: "{limit}", x-rate-limit-remaining: "{remaining}", x-rate-limit-reset: "{reset_unix}"}
  refusal: {body: {errors: [{code: 88}]}}
