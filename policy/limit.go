package policy

import (
	"encoding/binary"

	"weir/leaky"
)

// Limit is a limit that a request brings along, with a bucket outside the policy.
type Limit struct {
	Key    string `json:"key"`    // 1 to 256 bytes
	Group  string `json:"group"`  // optional; buckets of a group share a partition
	Limit  int64  `json:"limit"`  // units per window; 0 is a ban
	Window string `json:"window"` // for [ParseWindow]
	Cost   int64  `json:"cost"`   // units, 0 or more
}

// NewLimit returns a limit of so many units per window, such as "1m", with a cost of 1.
// In contrast, a [Limit] literal without a Cost spends nothing.
func NewLimit(key string, limit int64, window string) Limit {
	return Limit{Key: key, Limit: limit, Window: window, Cost: 1}
}

// Check returns the check of the bucket with this key, group and window. An error is of
// type *FieldError.
//
// Clients can invent any number of keys, so these buckets use the room for callers without
// account.
func (k Keys) Check(l *Limit) (leaky.Check, error) {
	rule, err := l.rule()
	if err != nil {
		return leaky.Check{}, err
	}
	var room [640]byte
	// No bucket of a policy has a key that begins like this.
	key := appendPart(appendPart(room[:0], "limit"), l.Group)
	subject := len(key)
	key = appendPart(key, l.Key)
	if l.Group == "" {
		subject = len(key)
	}
	check := k.check(k.hashSubject(key[:subject]), binary.BigEndian.AppendUint64(key, uint64(rule.Window())), true, rule, 0)
	check.Cost = min(l.Cost, leaky.MaxCost)
	return check, nil
}

func (l *Limit) rule() (leaky.Rule, error) {
	if l.Key == "" {
		return leaky.Rule{}, fieldErrorf("key", "missing; it is a text of 1 to %d bytes", maxValue)
	}
	if err := checkValue("key", l.Key); err != nil {
		return leaky.Rule{}, err
	}
	if err := checkValue("group", l.Group); err != nil {
		return leaky.Rule{}, err
	}
	if l.Cost < 0 {
		return leaky.Rule{}, fieldErrorf("cost", "%d is below 0", l.Cost)
	}
	window, err := ParseWindow(l.Window)
	if err != nil {
		return leaky.Rule{}, fieldErrorf("window", "%q is no duration between 1ms and 366d, such as 10s", l.Window)
	}
	rule, err := newRule(leaky.Meter, l.Limit, window)
	if err != nil {
		return leaky.Rule{}, fieldErrorf("limit", "%v", err)
	}
	return rule, nil
}
