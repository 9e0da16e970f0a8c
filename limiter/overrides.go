package limiter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/cluster"
	"weir/internal/effect"
	"weir/internal/fair"
	"weir/internal/features"
	"weir/internal/override"
	"weir/internal/records"
	"weir/policy"
)

// Override is what an operator or a billing system has decided about one customer: its flags, limits,
// extras, billing day or zone. Every node has all overrides.
type Override = override.Override

// Subject is the customer of an [Override]: the Value of a Param, or an account if Param is empty.
type Subject = override.Subject

// BlockName is the name of the override that blocks a param's value. No other override has it.
const BlockName = "block"

// ErrTooManyOverrides means that the cluster has no capacity for further overrides. Blocks still fit.
var ErrTooManyOverrides = fmt.Errorf("a cluster holds at most %d overrides, or %d MiB of them; remove some first", records.MaxRecords, records.MaxBytes>>20)

// OverrideError says which override of a list is invalid.
type OverrideError struct {
	Index int
	Err   *policy.FieldError
}

func (e *OverrideError) Error() string { return fmt.Sprintf("override %d: %v", e.Index, e.Err) }

// Unwrap returns e.Err.
func (e *OverrideError) Unwrap() error { return e.Err }

// OverridesSet is the result of setting overrides.
type OverridesSet struct {
	Added, Changed, Unchanged int
	Capacity                  int // how many more overrides the cluster had room for before
	cluster.Written               // zero after a check
}

// overrides is this node's view of the overrides among the cluster's records.
type overrides struct {
	index   override.Index
	blocked sync.Map // the subjects that have an override with BlockName
	log     *slog.Logger
}

func (v *overrides) watch(c *cluster.Cluster, log *slog.Logger) {
	v.log = cmp.Or(log, slog.New(slog.DiscardHandler))
	c.Records().Watch(records.Overrides, func(batch []records.Record) {
		for _, r := range batch {
			v.apply(r)
		}
	})
}

func (v *overrides) apply(r records.Record) {
	if r.Removed {
		v.index.Delete(r.Key)
	} else if err := v.index.Set(r.Key, r.Value); err != nil {
		v.log.Warn("ignoring an override that this release cannot read", "error", err.Error())
	}
	switch s, name, _ := override.ParseKey(r.Key); {
	case name == BlockName && r.Removed:
		v.blocked.Delete(s)
	case name == BlockName:
		v.blocked.Store(s, nil)
	}
}

// SetOverrides adds overrides on all nodes, or replaces those with the same subject and name. by is the
// author of those that name none, and the limiter sets their time. An override that equals the one it
// replaces keeps that one's author and time, so a repeated call does not change which override wins.
//
// After an error nothing has changed. It is an [*OverrideError], a [*cluster.OlderMemberError] or
// [ErrTooManyOverrides].
func (l *Limiter) SetOverrides(ctx context.Context, by string, list ...Override) (OverridesSet, error) {
	list, err := l.resolveEnds(ctx, list)
	if err != nil {
		return OverridesSet{}, err
	}
	batch, set, err := l.prepareOverrides(by, list)
	if err == nil {
		set.Written, err = l.writeOverrides(ctx, append(batch, l.historyOfSet(ctx, by, list)...))
	}
	switch {
	case err != nil:
		return OverridesSet{}, err
	case len(list) == 1:
		o := &list[0]
		terms := override.Summarize(o, effect.EachPeriod(l.Policy(), o))
		l.overrides.log.Info("an override is set", append(l.logSubject(o.Subject, o.Name), "terms", terms, "until", o.JSON().Until,
			"reason", o.Reason, "by", cmp.Or(o.By, by), "storage", string(set.Storage), "unreached", set.Unreached)...)
	case len(list) > 1:
		l.overrides.log.Info("a list of overrides is set", "added", set.Added, "changed", set.Changed, "unchanged", set.Unchanged,
			"by", by, "storage", string(set.Storage), "unreached", set.Unreached)
	}
	return set, nil
}

// CheckOverrides returns what [Limiter.SetOverrides] would return now, and changes nothing.
func (l *Limiter) CheckOverrides(ctx context.Context, list ...Override) (OverridesSet, error) {
	list, err := l.resolveEnds(ctx, list)
	if err != nil {
		return OverridesSet{}, err
	}
	batch, set, err := l.prepareOverrides("", list)
	if err == nil {
		err = cmp.Or(l.cluster.Features().Check(ctx, features.Records), explainFull(l.cluster.Records().Check(batch)))
	}
	if err != nil {
		return OverridesSet{}, err
	}
	return set, nil
}

// prepareOverrides checks a list, and returns its records.
func (l *Limiter) prepareOverrides(by string, list []Override) (batch []records.Record, set OverridesSet, _ error) {
	type subjectState struct {
		count  int       // of its overrides after the write, without a block
		latest time.Time // of their times
	}
	now, scopes := l.now(), newScopes(l.Policy())
	subjects, keys := make(map[Subject]subjectState, len(list)), make(map[string]bool, len(list))
	set.Capacity = max(0, records.MaxRecords-l.cluster.Records().Size(records.Overrides).Records)
	batch = make([]records.Record, 0, len(list))
	var pacer fair.Pacer
	for i, o := range list {
		pacer.Rest()
		o.By = cmp.Or(o.By, by)
		if err := checkOverride(&o, now); err != nil {
			return nil, set, &OverrideError{i, err}
		}
		stored := l.overrides.index.Terms(o.Subject, now.UnixNano()).Overrides()
		state, known := subjects[o.Subject]
		for j := 0; !known && j < len(stored); j++ {
			if state.latest = stored[j].At; !stored[j].Blocked {
				state.count++
			}
		}
		at := slices.IndexFunc(stored, func(s Override) bool { return s.Name == o.Name })
		if at >= 0 && isSame(o, stored[at]) { // even if it is inert, so that an export can be imported
			o = stored[at]
			set.Unchanged++
		} else {
			if misfits := scopes.misfits(&o); len(misfits) > 0 {
				return nil, set, &OverrideError{i, misfits[0]}
			}
			// The node that set an earlier override may have a clock that is ahead.
			if o.At = now; !now.After(state.latest) {
				o.At = state.latest.Add(1)
			}
			if state.latest = o.At; at >= 0 {
				set.Changed++
			} else {
				set.Added++
			}
		}
		isFurther := at < 0 && !o.Blocked
		if isFurther {
			state.count++
		}
		r := records.Record{Table: records.Overrides, Urgent: o.Blocked}
		if r.Key, r.Value = o.Encode(); !o.Until.IsZero() {
			r.Expires = o.Until.Add(time.Microsecond - 1).Truncate(time.Microsecond)
		}
		switch {
		case keys[r.Key]:
			return nil, set, &OverrideError{i, fieldError("name", "the list has this subject and name twice; give one of them another name")}
		case isFurther && state.count > maxPerSubject:
			return nil, set, &OverrideError{i, fieldError("name", "a subject has at most %d overrides; remove or replace one", maxPerSubject)}
		case len(r.Value) > records.MaxValue:
			return nil, set, &OverrideError{i, fieldError("limits", "the override has %d bytes, at most %d; split it", len(r.Value), records.MaxValue)}
		}
		subjects[o.Subject], keys[r.Key], batch = state, true, append(batch, r)
	}
	return batch, set, nil
}

// isSame reports whether two overrides of one key differ at most in author and time.
func isSame(a, b Override) bool {
	a.By, a.At = b.By, b.At
	_, first := a.Encode()
	_, second := b.Encode()
	return first == second
}

func (l *Limiter) writeOverrides(ctx context.Context, batch []records.Record) (cluster.Written, error) {
	written, err := l.cluster.WriteRecords(ctx, batch)
	return written, explainFull(err)
}

func explainFull(err error) error {
	if errors.Is(err, records.ErrFull) {
		return ErrTooManyOverrides
	}
	return err
}

// RemoveOverride removes an override on all nodes, and reports whether this node had it. It also removes one
// that this node does not know of yet. The error is a [*policy.FieldError], or one of [Limiter.SetOverrides].
func (l *Limiter) RemoveOverride(ctx context.Context, by string, s Subject, name string) (wasSet bool, _ cluster.Written, _ error) {
	if err := checkKey(s, name); err != nil {
		return false, cluster.Written{}, err
	}
	wasSet = l.findOverride(s, name) != nil
	removal := records.Record{Table: records.Overrides, Key: override.Key(s, name), Removed: true}
	written, err := l.writeOverrides(ctx, append(l.historyOfRemoval(ctx, by, s, name), removal))
	if err != nil {
		return false, written, err
	}
	l.overrides.log.Info("an override is removed", append(l.logSubject(s, name), "was_set", wasSet, "by", by,
		"storage", string(written.Storage), "unreached", written.Unreached)...)
	return wasSet, written, nil
}

// logSubject returns the attributes for an override. A param's value may be a secret, such as an API key.
func (l *Limiter) logSubject(s Subject, name string) []any {
	return []any{"param", s.Param, "subject_hash", fmt.Sprintf("%016x", l.SubjectHash(s)), "name", name}
}

// SubjectHash returns the hash by which the log names a subject.
func (l *Limiter) SubjectHash(s Subject) uint64 {
	if s.Param == "" {
		return l.Owner(&policy.Caller{Account: s.Value})
	}
	return l.Value(s.Param, s.Value)
}

// Overrides returns the overrides of a subject that have not ended, the latest last.
func (l *Limiter) Overrides(s Subject) []Override {
	return l.overrides.index.Terms(s, l.now().UnixNano()).Overrides()
}

// OverridesAfter yields [Limiter.Overrides] for each subject after s, ordered by param and value. The zero
// Subject precedes all others.
func (l *Limiter) OverridesAfter(s Subject) iter.Seq2[Subject, []Override] {
	return func(yield func(Subject, []Override) bool) {
		for s, terms := range l.overrides.index.After(s, l.now().UnixNano()) {
			if !yield(s, terms.Overrides()) {
				return
			}
		}
	}
}

// BlockedParams returns the overrides in force that block a param's value, ordered by subject.
func (l *Limiter) BlockedParams() (blocks []Override) {
	for s := range l.overrides.blocked.Range {
		blocks = append(blocks, slices.DeleteFunc(l.Overrides(s.(Subject)), func(o Override) bool { return !o.Blocked })...)
	}
	slices.SortFunc(blocks, func(a, b Override) int { return strings.Compare(a.Subject.String(), b.Subject.String()) })
	return blocks
}

// InertParts returns a function that says which parts of an override have no effect under the policy in
// force now, and why. The function is not safe for concurrent use.
func (l *Limiter) InertParts() func(*Override) []*policy.FieldError {
	return newScopes(l.Policy()).misfits
}
