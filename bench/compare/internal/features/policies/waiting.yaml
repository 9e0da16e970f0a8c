# Concurrency limits with queues. They have a file of their own, because a build that cannot wait refuses it.
version: 1
buckets:
  queue:      {limit: 1, hold: 1h, wait: 1h}
  long_queue: {limit: 8, hold: 1h, wait: 1h, queue: 10000, key: []}
routes:
  GET /queue: [queue]
  GET /long_queue: [long_queue]
