package policy

import (
	"strings"
	"time"

	"weir/leaky"
)

// A penalty begins, lasts and ends as follows:
//
//   - A penalty starts with a take that finds too few units, or with a charge beyond the limit. A ban, a take whose
//     cost exceeds the whole limit, a peek and a failure of weir start none. So a peek at an exhausted bucket shows
//     only the bucket's own wait. With limit: 0, only a caller whose plan, override or own limit is higher can get one.
//     weir policy check warns unless a plan has such a limit.
//   - While it lasts, every take is refused, even with a cost of 0, and spends nothing. remaining is 0, and used stays
//     true. Charges still count, but nothing lengthens the penalty. Retry-After is the later of its end and the
//     bucket's own wait.
//   - It ends early by the action reset, which also forgets earlier penalties. weir why shows it. The next period,
//     another plan or another window does not end it, but an edit that makes the bucket start again does. The exception
//     is an edit between period and rolling of the same length, such as period: hour and rolling: 1h. An unlimited plan
//     ignores a penalty. If you edit block_for, running penalties keep their end; if you remove it, they end.

// anyWindow stands for the window in the key of a penalty. No bucket's key has it, see [leaky.Traits.KeyWindow].
const anyWindow = 2

// penalty returns the penalty for a check that is not yet bound to a period. A penalty must outlast a change of the window if the
// count does, so the key of such a penalty has no window. penalty may overwrite the window in key.
func (k Keys) penalty(b *Bucket, check *leaky.Check, key []byte) *leaky.Penalty {
	if !b.kind().Carries {
		return b.penalty(check.Fingerprint)
	}
	return b.penalty(k.former(key, leaky.Invented(check.Fingerprint), anyWindow).Fingerprint)
}

// penalty returns the penalty with that fingerprint, or nil if the bucket has no block_for.
func (b *Bucket) penalty(fingerprint uint64) *leaky.Penalty {
	if b.BlockFor == nil {
		return nil
	}
	return &leaky.Penalty{Fingerprint: fingerprint, For: b.BlockFor, Bucket: b.nameHash}
}

// penalty returns the penalty of the limit's check that has no period yet, or nil if the limit has no block_for.
func (l *Limit) penalty(fingerprint uint64) (*leaky.Penalty, error) {
	if l.BlockFor == "" {
		return nil, nil
	}
	var lengths []time.Duration
	for text := range strings.SplitSeq(l.BlockFor, ",") {
		if len(lengths) == leaky.MaxPenalties {
			return nil, fieldErrorf("block_for", "more than %d durations", leaky.MaxPenalties)
		}
		length, err := parseSpan("block_for", text)
		if err != nil {
			return nil, err
		}
		lengths = append(lengths, length)
	}
	return &leaky.Penalty{Fingerprint: fingerprint, For: lengths}, nil
}

// Penalty returns the penalty of the counter's key, or nil if its bucket has no block_for.
func (c *Counter) Penalty() *leaky.Penalty {
	if c.Name == "" {
		return c.check.Penalty
	}
	return c.Bucket.penalty(c.Name.Fields().Fingerprint)
}
