version: 1
credentials: [api_key]
buckets:
  login: { limit: 2, window: 100d }
  shop: { limit: 3, window: 100d, key: [params.shop], status: 503 }
  other: { limit: 8, window: 100d }
  prompt: { limit: 100, period: 366d, key: [params.org], counts: costs.prompt }
  output: { limit: 100, window: 100d, key: [params.org], counts: costs.output }
  running: { limit: 1, hold: 1h, key: [params.org] }
  chat: { limit: 2, window: 100d }
  messages: { limit: 500, window: 100d }
  rooms: { limit: 2, hold: 1h }
routes:
  GET /chat: [chat]
  POST /messages: [messages]
  GET /room: [rooms]
  POST /login: [login]
  GET /shops/:shop: [shop]
  POST /chat: [prompt, output, running]
  "*": [other]
response: { refusal: { body: { error: "{bucket}" } } }
