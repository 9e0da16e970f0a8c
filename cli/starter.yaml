# Check this file with "weir policy check FILE", and use it with "weir --policy FILE".
version: 1

# A bucket admits a burst of limit requests, and regains them evenly over its window.
# It counts each caller (an account, or else an address), unless it has another key.
buckets:
  default: {limit: 600, window: 1m}
  login: {limit: 10, window: 1m, key: [ip64]}
  # monthly: {limit: 10_000, period: month, key: [params.org], status: 402, refund_on: [4xx, 5xx]}

routes:
  POST /login: [login]
  GET /health: [] # not limited
  # GET /orgs/:org/reports: [default, monthly]
  "*": [default] # all other routes

# One more limit for each caller, over all limited routes.
# It suits an API, but would refuse the images of a large page.
# global: {limit: 50, window: 1s}

response:
  headers: always # X-RateLimit-* for every caller
