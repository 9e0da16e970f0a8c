version: 1
buckets:
  login: {limit: 2, window: 300d}
  "item::id": {limit: 2, window: 300d}
  signup: {limit: 1, window: 300d}
  export: {limit: 1, window: 300d}
  running: {limit: 1, hold: 1h}
  other: {limit: 100, window: 300d}
routes:
  POST /login: [login]
  POST /shop/login: [login]
  POST /account/:id/password: [login]
  GET /items/:id: ["item::id"]
  GET /things/:id: ["item::id"]
  GET /files/:id: ["item::id"]
  POST /:lang/signup: [signup]
  GET /export.json: [export]
  GET /work/:kind: [running]
  "*": [other]
response:
  headers:
    X-Left: "{remaining}"
