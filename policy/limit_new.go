package policy

// NewLimit returns a limit of so many units per window, such as "1m", with a cost of 1.
// In contrast, a [Limit] literal without a Cost spends nothing.
func NewLimit(key string, limit int64, window string) Limit {
	return Limit{Key: key, Limit: limit, Window: window, Cost: 1}
}
