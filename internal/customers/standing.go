package customers

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/customers/preview"
	"weir/internal/engine"
	"weir/internal/kinds"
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

// Standings returns the limits of a customer, in one bucket or else in all, and how many more did not fit the list.
func (sv *Service) Standings(ctx context.Context, bucket string, subjects []Subject) (_ []Standing, omitted int, _ error) {
	buckets := preview.BucketsOf(sv.engine.Policy())
	if err := checkSubjects(buckets, subjects, "bucket"); err != nil {
		return nil, 0, err
	}
	r := sv.newReader(ctx)
	r.WithPenalties = true
	isAsked := func(b *policy.Bucket) bool { return bucket == "" || b.Name == bucket }
	counts := sv.withUnnamed(r, named(r, engine.Selection{Buckets: isAsked, Subjects: subjects}), subjects)
	counts = engine.Only(counts, func(c *engine.Count) bool { return isAsked(c.Bucket) })

	// A bucket without any use shows one of its counters. A policy with many buckets would list hundreds of these.
	const fewBuckets = 20
	isNotable := func(c *engine.Count) bool {
		if len(buckets) <= fewBuckets || kinds.Of(c.Check.Rule.Kind()).Calendar {
			return true
		}
		source := sv.sourceOf(r, c)
		return source.Override != nil || source.Extras != nil
	}
	var kept []ranked
	keep := func(c ranked) {
		kept = append(kept, c)
		if len(kept) == 2*maxStandings {
			kept = fullest(kept)
			omitted += maxStandings
		}
	}
	inUse := make(map[*policy.Bucket]bool)
	unused := make(map[*policy.Bucket]ranked)
	number := 0
	for c := range r.Read(counts) {
		number++
		next := ranked{*c, float64(c.Used())/float64(max(c.Check.Rule.Limit(), 1)) + waitOf(c, r.Now), number}
		_, shown := unused[c.Bucket]
		if isInUse(c) {
			inUse[c.Bucket] = true
			keep(next)
		} else if !shown && isNotable(c) {
			unused[c.Bucket] = next
		}
	}
	if err := r.Err(); err != nil {
		return nil, 0, err
	}
	for b, first := range unused {
		if !inUse[b] {
			keep(first)
		}
	}
	var standings []Standing
	for _, c := range fullest(kept) {
		standings = append(standings, sv.standing(r, &c.Count))
	}
	return standings, omitted + len(kept) - len(standings), nil
}

// maxStandings bounds the limits of one customer, who may have one for each value of another param.
const maxStandings = 200

type ranked struct {
	engine.Count
	weight float64 // the spent share, plus the seconds for which the counter refuses
	number int     // in the stream
}

// fullest returns the first [maxStandings] counts by weight.
func fullest(list []ranked) []ranked {
	slices.SortFunc(list, func(a, b ranked) int { return cmp.Or(cmp.Compare(b.weight, a.weight), cmp.Compare(a.number, b.number)) })
	return list[:min(len(list), maxStandings)]
}

func isInUse(c *engine.Count) bool { return c.Used() > 0 || isUnread(c) || !c.PenaltyEnd.IsZero() }

// isUnread reports whether the count could make a difference, but is unknown.
func isUnread(c *engine.Count) bool { return c.Unread() && !c.Check.Rule.Bans() }

// waitOf returns the seconds for which a counter refuses a request of one unit.
func waitOf(c *engine.Count, now time.Time) float64 {
	var wait time.Duration
	if o := &c.Outcome; o.Computed() && !o.Allowed {
		wait = engine.RetryAfter(c.Check.Rule, o.Result)
	}
	if !c.PenaltyEnd.IsZero() {
		wait = max(wait, c.PenaltyEnd.Sub(now))
	}
	return seconds(wait)
}

func (sv *Service) standing(r *engine.Reader, c *engine.Count) Standing {
	b, kind := c.Bucket, kinds.Of(c.Check.Rule.Kind())
	s := Standing{
		Usage:        Usage{Bucket: b.Name, Key: maps.Collect(c.Key.All()), Used: c.Used(), Limit: c.Check.Rule.Limit(), Unlimited: c.Check.Shadow},
		Kind:         kind.Label(),
		RetryAfter:   waitOf(c, r.Now),
		Enforced:     !b.Shadow,
		Source:       sv.sourceOf(r, c),
		BlockedUntil: c.PenaltyEnd,
		Unread:       isUnread(c),
	}
	s.Assumed = !b.Report && s.Source.From != "override"
	if c.PenaltyEnd.IsZero() {
		s.Remaining = c.Outcome.Remaining
	}
	switch {
	case c.Name != "":
		s.Starts = time.Unix(c.Name.Starts(), 0).UTC()
		s.Ends = time.Unix(r.Policy.Ends(b, c.Name), 0).UTC()
	case s.Used > 0 && !kind.Tickets:
		s.Ends = r.Now.Add(c.Outcome.ResetAfter + time.Second - 1).Truncate(time.Second).UTC()
	}
	return s
}

func (sv *Service) sourceOf(r *engine.Reader, c *engine.Count) Source {
	var found policy.Source
	r.Policy.Peek(&c.Counter, &sv.engine.Overrides, r.Now, &found)
	source := Source{From: found.From, Flag: found.Flag, Base: found.Base}
	if found.Override != nil {
		source.Override = new(partOf(*found.Override))
	}
	for _, extra := range found.Extras {
		source.Extras = append(source.Extras, partOf(extra))
	}
	return source
}
