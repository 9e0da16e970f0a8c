package limiter

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/kinds"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// Standing describes one limit of a customer, as far as weir knows it.
type Standing struct {
	Usage
	Kind       string  `json:"kind"`        // window, period, fixed, rolling or slots
	Remaining  int64   `json:"remaining"`   // 0 if the bucket refuses now
	RetryAfter float64 `json:"retry_after"` // seconds for which it refuses a request of one unit; 0 if it admits it
	Enforced   bool    `json:"enforced"`    // false in shadow mode
	Source     Source  `json:"source"`

	// BlockedUntil is the end of the block that the bucket's block_for has started, if one lasts.
	BlockedUntil time.Time `json:"blocked_until,omitzero"`

	// Assumed means that requests may bring flags or limits along, which weir remembers only in reported buckets.
	Assumed bool `json:"assumed"`
	// Unread means that no holder has answered, so the count may be wrong.
	Unread bool `json:"unread"`
}

// Source says where a limit comes from.
type Source struct {
	From     string       `json:"from"`              // policy, flag, request or override
	Flag     string       `json:"flag,omitzero"`     // if From is flag
	Base     int64        `json:"base"`              // the limit without the extras
	Override *SourcePart  `json:"override,omitzero"` // that has set the limit, or the customer's flags
	Extras   []SourcePart `json:"extras"`
}

// SourcePart identifies an override in a [Source].
type SourcePart struct {
	Name  string    `json:"name"`
	Extra int64     `json:"extra,omitzero"`
	Until time.Time `json:"until,omitzero"`
}

func partOf(o policy.Override) SourcePart {
	part := SourcePart{Name: o.Name, Extra: o.Extra}
	if o.Until != 0 {
		part.Until = time.Unix(0, o.Until).UTC()
	}
	return part
}

// maxStandings bounds the limits of one customer, who may have one for each value of another param.
const maxStandings = 200

// Standings returns the limits of a customer, the fullest first: those whose key consists of some of the subjects, and
// the reported ones whose key contains all. Of many limits, and of other credentials than the first, it leaves out
// unused ones. The error is a [*policy.FieldError].
func (l *Limiter) Standings(ctx context.Context, subjects ...Subject) ([]Standing, error) {
	p, now := l.inForce.Load(), l.now()
	buckets := slices.DeleteFunc(slices.Concat(p.Buckets, []*policy.Bucket{p.Global}), func(b *policy.Bucket) bool { return b == nil })
	if err := checkSubjects(buckets, subjects, "bucket"); err != nil {
		return nil, err
	}
	l.cluster.FlushNotes(ctx)
	counters := l.withUnnamed(ctx, p, slices.Collect(l.reported(p, UsageQuery{Subjects: subjects}, now)), subjects)
	var all []Standing
	var checks []leaky.Check
	l.peekAt(ctx, p, slices.Values(counters), now, func(c *policy.Counter, check *leaky.Check, o *txn.Outcome) {
		all = append(all, l.standing(p, c, check, o, now))
		checks = append(checks, *check)
		if !check.Shadow { // an unlimited plan ignores a block
			checks[len(checks)-1].Block = c.Block()
		}
	})
	for i, end := range l.blockEnds(ctx, p, checks) {
		all[i].block(end, now)
	}
	isUsed := func(s Standing) bool { return s.Used > 0 || s.Unread || !s.BlockedUntil.IsZero() }
	const few = 20
	var shown []Standing
	for _, s := range all {
		sameBucket := func(other Standing) bool { return other.Bucket == s.Bucket }
		isFirst := !slices.ContainsFunc(shown, sameBucket) && !slices.ContainsFunc(all, func(o Standing) bool { return sameBucket(o) && isUsed(o) })
		if isUsed(s) || isFirst && (len(buckets) <= few || kinds.Labelled(s.Kind).Calendar || s.Source.Override != nil || s.Source.Extras != nil) {
			shown = append(shown, s)
		}
	}
	slices.SortStableFunc(shown, func(a, b Standing) int {
		return cmp.Compare(float64(b.Used)/float64(max(b.Limit, 1))+b.RetryAfter, float64(a.Used)/float64(max(a.Limit, 1))+a.RetryAfter)
	})
	return shown[:min(len(shown), maxStandings)], nil
}

// block notes a block that lasts until the end, unless that is zero.
func (s *Standing) block(end, now time.Time) {
	if end.IsZero() {
		return
	}
	s.BlockedUntil = end
	s.Remaining = 0
	s.RetryAfter = max(s.RetryAfter, ceilMillis(end.Sub(now)).duration().Seconds())
}

// withUnnamed adds the counters whose keys consist of the subjects, unless the list has them.
func (l *Limiter) withUnnamed(ctx context.Context, p *inForce, counters []policy.Counter, subjects []Subject) []policy.Counter {
	var list []proposal
	var proposed []int
	named := len(counters)
	for _, c := range p.CountersOf(l.keys, subjects, l.arrival("", "")) {
		if slices.ContainsFunc(counters[:named], func(k policy.Counter) bool { return k.Bucket == c.Bucket && k.Key == c.Key }) {
			continue
		}
		if c.Name != "" {
			list, proposed = append(list, proposal{Name: c.Name}), append(proposed, len(counters))
		}
		counters = append(counters, c)
	}
	l.propose(ctx, p, list)
	for n, i := range proposed {
		counters[i].Name = list[n].Name
	}
	return counters
}

func (l *Limiter) standing(p *inForce, c *policy.Counter, check *leaky.Check, o *txn.Outcome, now time.Time) Standing {
	b, source := c.Bucket, new(policy.Source)
	kind := kinds.Of(check.Rule.Kind())
	p.Peek(c, &l.overrides.index, now, source)
	s := Standing{
		Usage: Usage{Bucket: b.Name, Key: maps.Collect(c.Key.All()), Used: used(&check.Rule, o), Limit: check.Rule.Limit()},
		Kind:  kind.Label(), Remaining: o.Remaining, Enforced: !b.Shadow, Unread: o.Cause != txn.Decided && !check.Rule.Bans(),
		Source:  Source{From: source.From, Flag: source.Flag, Base: source.Base},
		Assumed: !b.Report && source.From != "override",
	}
	s.Unlimited = check.Shadow
	if !o.Allowed && o.Computed() {
		s.RetryAfter = ceilMillis(retryAfter(check.Rule, o.Result)).duration().Seconds()
	}
	switch {
	case c.Name != "":
		s.Starts, s.Ends = time.Unix(c.Name.Starts(), 0).UTC(), time.Unix(p.Ends(b, c.Name), 0).UTC()
	case s.Used > 0 && !kind.Tickets:
		s.Ends = now.Add(o.ResetAfter + time.Second - 1).Truncate(time.Second).UTC()
	}
	if source.Override != nil {
		s.Source.Override = new(partOf(*source.Override))
	}
	for _, extra := range source.Extras {
		s.Source.Extras = append(s.Source.Extras, partOf(extra))
	}
	return s
}
