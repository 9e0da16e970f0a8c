# The policy of most features. It has no global bucket, so the route /plain counts in exactly one leaky bucket.
# The windows are long, so that a run can verify the counts. A route with two buckets therefore counts in both or in neither,
# which costs more than a route that begins with a limit of a minute.
version: 1
buckets:
  plain:         {limit: 1000000000, window: 366d}
  small_window:  {limit: 10, window: 366d}
  period:        {limit: 1000000000, period: month}
  small_period:  {limit: 10, period: month}
  fixed:         {limit: 1000000000, fixed: 1d}
  small_fixed:   {limit: 10, fixed: 1d}
  rolling:       {limit: 1000000000, rolling: 1m} # a caller fills a further cell in each round
  small_rolling: {limit: 10, rolling: 1d}
  slots:         {limit: 2, hold: 1h}
  crowded:       {limit: 1000, hold: 1h}
  penalty:       {limit: 1000000000, window: 366d, block_for: 1h}
  refunded:      {limit: 1000000000, period: month, refund_on: [5xx]}
  reported:      {limit: 1000000000, period: month, key: [params.org], report: true, refund_on: [5xx]}
  team:          {limit: 1000000000, window: 366d, key: [params.org]}
  orders:        {limit: 1000000000, window: 366d}
  spent:         {limit: 1, window: 366d}
  spared:        {limit: 10, window: 366d}
  refusing:      {limit: 1, window: 366d}
routes:
  GET /plain: [plain]
  GET /small_window: [small_window]
  GET /period: [period]
  GET /small_period: [small_period]
  GET /fixed: [fixed]
  GET /small_fixed: [small_fixed]
  GET /rolling: [rolling]
  GET /small_rolling: [small_rolling]
  GET /slots: [slots]
  GET /crowded: [crowded]
  GET /penalty: [penalty]
  GET /refunded: [refunded]
  GET /spent: [spent]
  GET /spared: [spared, refusing]
  GET /search/:org: [plain, reported]
  GET /user-team/:org: [plain, team]
  GET /team-user/:org: [team, plain]
  GET /shops/:shop/orders: [orders]
  "*": []
allowances:
  log_in:
    failures: {kind: lockout, key: [email, ip64], limit: 5, window: 15m, cleared_by_succeed: true}
