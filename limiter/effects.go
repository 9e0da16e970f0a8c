package limiter

import (
	"context"
	"slices"
	"time"

	"weir/internal/effect"
	"weir/internal/names"
	"weir/internal/override"
	"weir/internal/records"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// Effects returns what weir's own fronts ask about the effects of changes on customers.
func (l *Limiter) Effects() *effect.Node { return l.effects }

func (l *Limiter) watchEffects() {
	l.effects = &effect.Node{Source: effect.Source{
		Policy: l.Policy, Now: l.now, Keys: l.keys, Overrides: &l.overrides.index, Names: &l.names,
		Misfits: func(p *policy.Policy) func(*Override) []*policy.FieldError { return newScopes(p).misfits },
		Flush:   func(ctx context.Context) { l.cluster.FlushNotes(ctx) },
		Find:    l.findCounted,
		Peek:    l.peekEach,
		BlockEnds: func(ctx context.Context, checks []leaky.Check) []time.Time {
			return l.blockEnds(ctx, l.inForce.Load(), checks)
		},
	}}
	l.cluster.Records().Watch(records.Overrides, l.effects.Notice)
}

// findCounted replaces each proposed name by that of the period in which its customer has counted. It binds nobody.
func (l *Limiter) findCounted(ctx context.Context, proposed []names.Name) {
	list := make([]proposal, len(proposed))
	for i, n := range proposed {
		list[i].Name = n
	}
	l.choose(ctx, l.inForce.Load(), list)
	for i := range list {
		proposed[i] = list[i].Name
	}
}

func (l *Limiter) peekEach(ctx context.Context, checks []leaky.Check) []txn.Outcome {
	t := txn.Txn{Action: leaky.Peek, Each: true, Checks: checks}
	l.run(ctx, l.inForce.Load(), txn.Options{}, &t)
	return t.Outcomes
}

// PreviewOverrides returns what [Limiter.SetOverrides] would do to customers now, and changes nothing. An error is an
// [*OverrideError].
func (l *Limiter) PreviewOverrides(ctx context.Context, list ...Override) (*effect.Effect, error) {
	list, err := l.resolveEnds(ctx, list)
	if err == nil {
		list, err = l.asStored(list)
	}
	if err != nil {
		return nil, err
	}
	return l.effects.OfOverrides(ctx, list), nil
}

// asStored checks a list, and returns it with the times that it would be stored with.
func (l *Limiter) asStored(list []Override) ([]Override, error) {
	batch, _, err := l.prepareOverrides("", list)
	stored := make([]Override, 0, len(list))
	for _, r := range batch {
		if r.Table == records.Overrides {
			o, _ := override.Decode(r.Key, r.Value) // it was just encoded
			stored = append(stored, o)
		}
	}
	return stored, err
}

// PeriodEnd returns the value for the Until of an [Override] that ends with its customer's running period.
// [Limiter.SetOverrides] replaces it by that instant, and fails if the periods in question end at different times.
func PeriodEnd() time.Time { return time.Date(10_000, time.January, 1, 0, 0, 0, 0, time.UTC) } // beyond RFC 3339

// resolveEnds returns the list with an instant in place of each [PeriodEnd].
func (l *Limiter) resolveEnds(ctx context.Context, list []Override) ([]Override, error) {
	var open []int
	for i := range list {
		if list[i].Until.Equal(PeriodEnd()) {
			open = append(open, i)
		}
	}
	if len(open) == 0 {
		return list, nil
	}
	list = slices.Clone(list)
	for _, i := range open {
		list[i].Until = time.Date(lastYear, time.January, 1, 0, 0, 0, 0, time.UTC) // valid until the true end is known
	}
	stored, err := l.asStored(list)
	if err != nil {
		return nil, err
	}
	if i, err := l.effects.EndWithPeriods(ctx, stored, open); err != nil {
		return nil, &OverrideError{i, fieldError("until", "%v", err)}
	}
	for _, i := range open {
		list[i].Until = stored[i].Until
	}
	return list, nil
}
