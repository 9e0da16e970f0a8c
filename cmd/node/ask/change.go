package ask

import (
	"slices"
	"strings"

	"weir/internal/english"
)

// used returns the units in a bucket.
func (b *bucket) used() int64 {
	if b.Used != nil {
		return *b.Used
	}
	return b.Limit - b.Remaining + b.Debt
}

// isBlockedWhileEmpty reports whether only a block of block_for can be why the bucket refuses.
func isBlockedWhileEmpty(b bucket) bool {
	hasRoom := b.Limit > 0 && b.used() == 0
	return hasRoom && !b.Allowed && !b.Never
}

// peekBefore returns the buckets that a reset or a refund is about to change, or nil if they are unknown. The
// answer to the change itself has only their new state.
func (d *Decide) peekBefore() []bucket {
	if d.Action != "reset" && d.Action != "refund" || d.ReservedAt != "" {
		return nil
	}
	peek := d.request()
	peek.Action, peek.Cost, peek.Costs, peek.Mode = "peek", nil, nil, ""
	found, _, err := d.decide("/v1/decide", peek)
	if err != nil || found.Degraded {
		return nil
	}
	return found.Buckets
}

// describeErased returns the units that the changed buckets had before, as in "4,500 in monthly". known is false if
// that of a bucket is missing, or hidden by a ban.
func describeErased(before, changed []bucket) (text string, known bool) {
	var counts []string
	for _, b := range changed {
		i := slices.IndexFunc(before, func(old bucket) bool { return old.Bucket == b.Bucket })
		if i < 0 || before[i].Limit == 0 && before[i].used() == 0 {
			return "", false
		}
		if used := before[i].used(); used > 0 {
			counts = append(counts, english.Number(used)+" in "+printable(b.Bucket))
		}
	}
	return enumerate(counts), true
}

// describeAssumed warns of the periods for which weir does not know what the API server sends.
func describeAssumed(buckets []bucket) string {
	var names []string
	for _, b := range buckets {
		if b.Assumed {
			names = append(names, printable(b.Bucket))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "Not reported: " + strings.Join(names, ", ") + ". The API server's billing day or limit may select another answer; " +
		"repeat them with --billing-day, --flag and --limit\n"
}
