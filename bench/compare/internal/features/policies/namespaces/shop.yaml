version: 1
buckets:
  plain: {limit: 1000000000, window: 366d}
routes:
  GET /plain: [plain]
