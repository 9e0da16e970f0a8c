package engine

// A node that has no valid file for a namespace still holds its counts, for other nodes and for later. The quotas of such a
// namespace are dormant, see [policy.Policy.DormantQuotas]. If the node loses or drops their counts, the lists of usage must say
// so once the file is valid again.

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/records/names"
	"weir/policy"
)

// dormantQuotaOf returns the quota to which a name belongs, or nil.
func dormantQuotaOf(quotas []policy.DormantQuota, n names.Name) *policy.DormantQuota {
	if i := slices.IndexFunc(quotas, func(q policy.DormantQuota) bool { return q.Has(n) }); i >= 0 {
		return &quotas[i]
	}
	return nil
}

// noteDormantGap is [Engine.noteGap] for a dormant quota, which may be nil.
func (e *Engine) noteDormantGap(q *policy.DormantQuota, ends int64) {
	if q == nil || !q.Report {
		return
	}
	key := fmt.Sprintf(gapKey, ends, q.Name)
	if _, known := e.gaps.Load(key); !known {
		e.recordGap(key, q.Period.End(time.Unix(ends, 0)))
	}
}
