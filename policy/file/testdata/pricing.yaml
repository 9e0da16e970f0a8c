version: 1
credentials: [api_key]
client_ip: {header: Forwarded, ipv6_prefix: 56, exempt: [10.0.0.0/8, "::1"]}
forward_auth: {from: 10.0.0.1, params: {org: X-Org}}
global: {limit: 50, window: 1s, effect: none}
buckets:
  team: {limit: 150_000_000, window: 1m, key: [params.org, route, params.model], counts: costs.prompt, flags: {FREE: 5}}
  all: {limit: 5, window: 1s, key: [], status: 503, scope: shared}
  budget: {limit: 50_000_000_000, period: 1 month, zone: Asia/Tokyo, starts: 31, counts: cost, flags: {FREE: 5}}
  running: {limit: 20, hold: 2m, key: account, optional: true}
routes:
  GET /me: [global]
  "*": all
allowances:
  invite:
    team: {kind: quota, key: [account, params.org], limit: 5, window: 1d}
response:
  headers: {X-Left: "{team|all.remaining}/{limit}"}
  refusal:
    status: 403
    headers: {X-Code: 88}
    body: {errors: [{code: 88, id: "88", 'a"b': null, wait: "{retry_after}"}, "{{{message}}}"], ok: false, none: {}}
