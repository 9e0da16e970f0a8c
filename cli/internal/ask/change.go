package ask

import (
	"fmt"
	"maps"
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

// isPenalizedWhileEmpty reports whether a bucket refuses although it is empty, which only a penalty explains.
func isPenalizedWhileEmpty(b bucket) bool {
	isEmpty := b.Limit > 0 && b.used() == 0
	return isEmpty && !b.Allowed && !b.Never
}

// peekBefore returns the buckets that a reset or a refund is about to change, or nil if they are unknown. The
// answer to the change itself has only their new state.
func (d *Decide) peekBefore() []bucket {
	if d.Action != "reset" && d.Action != "refund" || d.ReservedAt != "" {
		return nil
	}
	return d.peekBuckets()
}

// peekBuckets returns all buckets of the request, or nil if they are unknown.
func (d *Decide) peekBuckets() []bucket {
	peek := d.request()
	peek.Action, peek.Cost, peek.Costs, peek.Mode = "peek", nil, nil, ""
	found, _, err := d.decide("/v1/decide", peek)
	if err != nil || found.Degraded {
		return nil
	}
	return found.Buckets
}

func (d *Decide) isCorrection() bool { return d.Action == "charge" || d.Action == "refund" }

// suggestQuota returns a hint for a charge or refund whose cost no bucket has counted. A quota that counts requests would accept
// that cost if the request named no other bucket. The hint says so, and is "" if the request has no quota.
func (d *Decide) suggestQuota() string {
	if !d.isCorrection() || d.Cost == nil || d.ReservedAt != "" || len(d.Bucket) == 1 {
		return ""
	}
	var flags []string
	for _, b := range d.peekBuckets() {
		if b.Used != nil { // The bucket is not a window. The answer does not distinguish a quota from a concurrency limit.
			flags = append(flags, "--bucket "+printable(b.Bucket))
		}
	}
	if len(flags) == 0 {
		return ""
	}
	return fmt.Sprintf(". To %s %s in a quota, give %s and the params of its key, without a route, a path or another bucket",
		d.Action, english.Number(*d.Cost), strings.Join(flags, " or "))
}

// describeErased returns the units that the changed buckets had before, as in "4,500 in monthly". known is false if the earlier
// count of a bucket is missing, or hidden by a ban.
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

// describeChange says what an action other than take and peek has done to the buckets.
func (d *Decide) describeChange(changed, before []bucket) string {
	switch d.Action {
	case "charge":
		return "charged " + d.describeUnits() + describeUse(changed)
	case "refund":
		return "refunded " + d.describeRefund(changed, before)
	case "release":
		return "released the slots of this hold"
	case "renew":
		return "renewed the slots of this hold"
	}
	return "reset the counts in these buckets"
}

// describeUnits returns the units that the flags ask for, as in "2,000" or "45 of the cost prompt".
func (d *Decide) describeUnits() string {
	var units []string
	if d.Cost != nil {
		units = append(units, english.Number(*d.Cost))
	}
	for _, name := range slices.Sorted(maps.Keys(d.Costs)) {
		units = append(units, english.Number(d.Costs[name])+" of the cost "+printable(name))
	}
	if len(units) == 0 {
		return "one request"
	}
	return enumerate(units)
}

// describeRefund describes the refunded units, and the use that remains. A count stops at 0, so a refund that leaves nothing may
// have been smaller than the flags say.
func (d *Decide) describeRefund(changed, before []bucket) string {
	if slices.ContainsFunc(changed, func(b bucket) bool { return b.used() > 0 }) {
		return d.describeUnits() + describeUse(changed)
	}
	if erased, known := describeErased(before, changed); known {
		return "all that was used: " + erased
	}
	return "up to " + d.describeUnits() + describeUse(changed)
}

// describeUse continues a sentence, as in "; 48,000 of 50,000 used in monthly".
func describeUse(buckets []bucket) string {
	var text strings.Builder
	for _, b := range buckets {
		text.WriteString("; " + english.Number(b.used()))
		if !b.Unlimited {
			text.WriteString(" of " + english.Number(b.Limit))
		}
		text.WriteString(" used in " + printable(b.Bucket))
	}
	return text.String()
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
