package customers

import (
	"cmp"
	"context"
	"slices"
	"time"

	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/policy"
)

// prepareOverrides validates a list of overrides, and returns its records.
func (sv *Service) prepareOverrides(ctx context.Context, author history.Origin, list []Override) ([]records.Record, OverridesSet, error) {
	p := preparation{
		index:           &sv.engine.Overrides,
		now:             sv.engine.Now(),
		inertParts:      InertParts(sv.engine.Policy()),
		validateSubject: sv.validateSubject,
		subjects:        make(map[Subject]subjectState, len(list)),
		keys:            make(map[string]bool, len(list)),
	}
	p.set.Capacity = max(0, records.MaxRecords-sv.engine.Cluster.Records().Size(records.Overrides).Records)
	batch := make([]records.Record, 0, len(list))
	var pacer fair.Pacer
	for i, o := range list {
		pacer.Rest()
		o.By = cmp.Or(o.By, author.By)
		o.Verified = author.Verified
		p.rest = list[i+1:]
		r, err := p.add(o)
		if err == nil && sv.isMiscopied(ctx, &o) {
			err = fieldError(subjectField(o.Subject), untidy)
		}
		if err != nil {
			return nil, OverridesSet{}, &OverrideError{i, err}
		}
		batch = append(batch, r)
	}
	return batch, p.set, nil
}

// preparation turns the overrides of one list into records.
//
// The difficult part is their times, because the later of two competing overrides wins. An unchanged override keeps its time, so
// that a repeated import changes nothing. A changed override becomes the latest. But in an edited export, it would then overrule
// an unchanged override further down in the list, which has won so far. So that override gets a new time, too, unless it would
// then overrule others.
type preparation struct {
	index *override.Index // index has the stored overrides.
	now   time.Time       // now is the time that changed overrides get, and at which ended ones are recognized.
	// inertParts returns the parts of an override that the policy cannot apply. An override must have none if it is new, or if
	// its effect changes.
	inertParts func(*Override) []*policy.FieldError
	// validateSubject returns an error for a value that no request can have, such as an API key instead of its hash.
	validateSubject func(Subject) *policy.FieldError

	rest []Override // rest has the overrides of the list after the present one, which can still get a new time.

	// These fields describe the overrides that have been added so far.
	set OverridesSet // set counts the added, changed and unchanged ones, for the result.
	// subjects has the number and the times of each subject's overrides, which index does not show yet.
	subjects map[Subject]subjectState
	keys     map[string]bool // keys has the keys of the records so far, to detect an override that the list has twice.
}

// subjectState describes the overrides that a subject has after the write.
type subjectState struct {
	count int // count is the number of the subject's overrides, not counting a block. It must not exceed maxPerSubject.
	// latest is the latest At among the overrides, or zero if there are none. A changed override gets a later time, so that it wins
	// even if another node's clock was ahead.
	latest time.Time

	// raised has the stored overrides to which the list has given a later time so far, each with its former time. An override
	// further down in the list that has won against one of them may need a new time, too.
	raised []Override
}

// wouldLose reports whether the stored override o has overruled another override, to which the list has since given a later time.
// o comes further down in the list. So the list and the stored times agree that o should win, as in an edited export.
func (s *subjectState) wouldLose(o *Override) bool {
	return slices.ContainsFunc(s.raised, func(r Override) bool { return r.At.Before(o.At) && compete(&r, o) })
}

// compete reports whether two overrides have a field of which only the later one applies.
func compete(a, b *Override) bool {
	for bucket := range a.Limits {
		if _, both := b.Limits[bucket]; both {
			return true
		}
	}
	havePlans := a.Flags != nil && b.Flags != nil
	haveDays := a.BillingDay != 0 && b.BillingDay != 0
	haveZones := a.Zone != "" && b.Zone != ""
	return havePlans || haveDays || haveZones
}

// wouldOverrule reports whether making the stored override o the latest would overrule one of the later stored overrides. An
// override that follows in the list does not count, because it will get a new time as well. But what it would overrule in turn
// does count.
func (p *preparation) wouldOverrule(o *Override, later []Override) bool {
	reached := []*Override{o}
	for i := range later {
		l := &later[i]
		if !slices.ContainsFunc(reached, func(r *Override) bool { return compete(r, l) }) {
			continue
		}
		if !slices.ContainsFunc(p.rest, func(r Override) bool { return r.Subject == l.Subject && r.Name == l.Name }) {
			return true
		}
		reached = append(reached, l)
	}
	return false
}

func stateOf(stored []Override) (s subjectState) {
	for i := range stored {
		s.latest = stored[i].At
		if !stored[i].Blocked {
			s.count++
		}
	}
	return s
}

// next returns the time for a further override. It is later than all others, although the nodes that set those may have
// clocks that are ahead.
func (s *subjectState) next(now time.Time) time.Time {
	if now.After(s.latest) {
		s.latest = now
	} else {
		s.latest = s.latest.Add(1)
	}
	return s.latest
}

// add checks the next override of the list, and returns its record.
func (p *preparation) add(o Override) (r records.Record, _ *policy.FieldError) {
	if err := validateOverride(&o, p.now); err != nil {
		return r, err
	}
	stored := p.index.Terms(o.Subject, p.now.UnixNano()).Overrides()
	state, known := p.subjects[o.Subject]
	if !known {
		state = stateOf(stored)
	}
	at := slices.IndexFunc(stored, func(s Override) bool { return s.Name == o.Name })
	isOvertaken := at >= 0 && state.wouldLose(&stored[at]) && hasSameEffect(o, stored[at])
	switch {
	case isOvertaken && !p.wouldOverrule(&o, stored[at+1:]):
		if isSame(o, stored[at]) {
			o = stored[at] // The stored author stays.
		}
		o.At = state.next(p.now)
		state.raised = append(state.raised, stored[at])
		p.set.Changed++
	// An unchanged override is accepted even if it is inert, so that an export can be imported.
	case at >= 0 && isSame(o, stored[at]):
		o = stored[at]
		p.set.Unchanged++
	case at >= 0 && hasSameEffect(o, stored[at]):
		o.At = stored[at].At // The time stays, because it decides which override wins.
		p.set.Changed++
	default:
		if err := p.validateSubject(o.Subject); err != nil {
			return r, err
		}
		if inertParts := p.inertParts(&o); len(inertParts) > 0 {
			return r, inertParts[0]
		}
		o.At = state.next(p.now)
		if at >= 0 {
			former := o
			former.At = stored[at].At
			state.raised = append(state.raised, former)
			p.set.Changed++
		} else {
			p.set.Added++
		}
	}
	isFurther := at < 0 && !o.Blocked
	if isFurther {
		state.count++
	}
	r = recordOf(&o)
	switch {
	case p.keys[r.Key]:
		return r, fieldError("name", "the list has this subject and name twice; give one of them another name")
	case isFurther && state.count > maxPerSubject:
		return r, fieldError("name", "a subject has at most %d overrides; remove or replace one", maxPerSubject)
	case len(r.Value) > records.MaxValue:
		return r, fieldError("limits", "the override has %d bytes, at most %d; split it", len(r.Value), records.MaxValue)
	}
	p.subjects[o.Subject] = state
	p.keys[r.Key] = true
	return r, nil
}

func recordOf(o *Override) records.Record {
	r := records.Record{Table: records.Overrides, Urgent: o.Blocked}
	r.Key, r.Value = o.Encode()
	if !o.Until.IsZero() {
		r.Expires = o.Until.Add(time.Microsecond - 1).Truncate(time.Microsecond)
	}
	return r
}

// isSame reports whether two overrides of one key differ at most in author and time.
func isSame(a, b Override) bool {
	a.By, a.Verified, a.At = b.By, b.Verified, b.At
	_, first := a.Encode()
	_, second := b.Encode()
	return first == second
}

// hasSameEffect is [isSame] for two overrides that may also differ in their reasons, and in the order of their flags.
func hasSameEffect(a, b Override) bool {
	a.Reason = b.Reason
	if len(a.Flags) > 0 && slices.Equal(slices.Sorted(slices.Values(a.Flags)), slices.Sorted(slices.Values(b.Flags))) {
		a.Flags = b.Flags
	}
	return isSame(a, b)
}
