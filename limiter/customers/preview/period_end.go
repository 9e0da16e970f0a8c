package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// If a bucket's key has further parts, such as [params.org, caller], weir finds the customer's running periods only
// with report. Without it, period-end is the end of the period that a new count would have.

// periodsOf returns the buckets whose periods an override is about. These are the buckets that it changes, or if there are none,
// all that count its subject.
func periodsOf(p *policy.Policy, o *override.Override) []*policy.Bucket {
	var all, changed []*policy.Bucket
	for _, b := range p.Buckets {
		if b.Period.IsZero() || !countsBy(b, o.Subject.Param) {
			continue
		}
		all = append(all, b)
		_, hasLimit := o.Limits[b.Name]
		_, hasExtra := o.Extra[b.Name]
		hasPlan := o.Flags != nil && len(b.Flags) > 0 && !b.SkipsPlan(o.Flags)
		if hasLimit || hasExtra || hasPlan {
			changed = append(changed, b)
		}
	}
	if len(changed) > 0 {
		return changed
	}
	return all
}

// periodEnds has the ends of a subject's periods in one bucket, for an override that must end with the running period.
type periodEnds struct {
	running []time.Time // running has the ends of the periods that have begun, without repetitions.
	next    time.Time   // next is the end of the period that the subject's next request would begin.
	// unknown is true if a count that would show a billing day is unread, or the record of its period may not have arrived. The
	// override is then refused, because its end could be wrong.
	unknown bool
}

// EndWithPeriods sets the end of some overrides of a list to that of their customers' running periods. The list must
// be valid, and have the times that it would be stored with, because its billing days and zones apply at once to
// customers that have not counted. If an override has no such end, it returns its index and the reason.
func (v *Previewer) EndWithPeriods(ctx context.Context, list []override.Override, indexes []int) (failed int, _ error) {
	r := v.newReader(v.engine.NewReader(ctx))
	next := world{r.world.policy, v.Overrides.Draft(r.Now.UnixNano())}
	for i := range list {
		next.overrides.Set(&list[i])
	}
	found := make(map[subjectInBucket]*periodEnds)
	for _, i := range indexes {
		for _, b := range periodsOf(next.policy, &list[i]) {
			mayLackName := r.Lacks.Unconfirmed != nil && b.Report && !engine.HasPlainKey(b)
			found[subjectInBucket{b, list[i].Subject}] = &periodEnds{unknown: mayLackName}
		}
	}
	isWanted := func(b *policy.Bucket, s override.Subject) bool { return found[subjectInBucket{b, s}] != nil }
	r.thorough = true
	wanted := engine.Only(r.ofChanged(next.overrides, isWanted), func(c *counter) bool {
		c.before = r.world.limitOf(c.Bucket, c.claim(), c.subjects)
		c.after = next.limitOf(c.Bucket, c.claim(), c.subjects)
		return slices.ContainsFunc(c.subjects, func(s override.Subject) bool { return isWanted(c.Bucket, s) })
	})
	r.read(wanted, func(c *counter) {
		for _, s := range c.subjects {
			if ends := found[subjectInBucket{c.Bucket, s}]; ends != nil {
				ends.add(c, r.periodEnd(c))
			}
		}
	})
	for _, i := range indexes {
		if err := r.Err(); err != nil {
			return i, err
		}
		o := &list[i]
		end, err := commonEnd(periodsOf(next.policy, o), func(b *policy.Bucket) *periodEnds { return found[subjectInBucket{b, o.Subject}] })
		if err != nil {
			return i, err
		}
		o.Until = end
	}
	return 0, nil
}

func (e *periodEnds) add(c *counter, end time.Time) {
	switch {
	case !c.hasBegun():
		hasOwnDay := c.Name != "" && c.Name.Fields().AskedDay != 0
		if hasOwnDay || e.next.IsZero() { // An account has a counter for each credential.
			e.next = end
		}
		if c.isUnread() && c.Bucket.Period.IsMonth() {
			e.unknown = true
		}
	case !slices.ContainsFunc(e.running, end.Equal):
		e.running = append(e.running, end)
	}
}

// commonEnd returns the instant at which the periods of all buckets end, or says why there is none.
func commonEnd(buckets []*policy.Bucket, endsIn func(*policy.Bucket) *periodEnds) (time.Time, error) {
	if len(buckets) == 0 {
		return time.Time{}, fmt.Errorf("no bucket of this customer has a period, so %s has no meaning; give a time", override.PeriodEnd)
	}
	type choice struct {
		end    time.Time
		bucket string
	}
	var choices []choice
	for _, b := range buckets {
		e := endsIn(b)
		if e.unknown {
			return time.Time{}, fmt.Errorf("a node did not answer, so the end of the period in %s is unknown; try again, or give a time", b.Name)
		}
		own := e.running
		if len(own) == 0 {
			own = []time.Time{e.next}
		}
		for _, end := range own {
			if !slices.ContainsFunc(choices, func(c choice) bool { return c.end.Equal(end) }) {
				choices = insert(choices, choice{end, b.Name}, few, func(x, y choice) int { return y.end.Compare(x.end) })
			}
		}
	}
	if len(choices) == 1 {
		return choices[0].end, nil
	}
	// The latest end comes first, because a paid plan should not end with a daily quota.
	var texts []string
	for _, c := range choices {
		texts = append(texts, fmt.Sprintf("%s (%s)", c.end.UTC().Format(time.RFC3339), c.bucket))
	}
	return time.Time{}, fmt.Errorf("the periods end at different times; instead of %s, set until to one of these: %s", override.PeriodEnd, strings.Join(texts, ", "))
}
