package customers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"weir/cluster"
	"weir/internal/records"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/limiter/customers/preview"
	"weir/policy"
)

type (
	Override = override.Override // Override is what an operator has decided about one customer.
	Subject  = override.Subject  // Subject identifies that customer.
)

// ErrTooManyOverrides means that the cluster has no capacity for further overrides. Blocks still fit.
var ErrTooManyOverrides = fmt.Errorf("a cluster holds at most %d overrides, or %d MiB of them; remove some first", records.MaxRecords, records.MaxBytes>>20)

// ErrNoStorage means that no member would save an override to disk. An embedded node never returns it.
var ErrNoStorage = errors.New("a stop of all nodes would lose the override; " +
	"start weir with --snapshot FILE, or for a trial with --in-memory")

// OverrideError says which override of a list is invalid.
type OverrideError struct {
	Index int // Index is the override's position in the list, from 0.
	Err   *policy.FieldError
}

func (e *OverrideError) Error() string { return fmt.Sprintf("override %d: %v", e.Index, e.Err) }

// Unwrap returns e.Err.
func (e *OverrideError) Unwrap() error { return e.Err }

// OverridesSet is the result of setting overrides.
type OverridesSet struct {
	Added, Changed, Unchanged int
	Capacity                  int // Capacity is how many more overrides the cluster could hold before this change.
	// Written says how safely the change is stored, and how many members have not confirmed it. It is zero after
	// [Service.CheckOverrides], which writes nothing.
	cluster.Written
}

// SetOverrides adds or replaces overrides on all nodes. After an error nothing has changed.
func (sv *Service) SetOverrides(ctx context.Context, by string, list ...Override) (OverridesSet, error) {
	list, err := sv.resolveEnds(ctx, list)
	if err != nil {
		return OverridesSet{}, err
	}
	author := history.OriginOf(ctx)
	author.By = by
	batch, set, err := sv.prepareOverrides(ctx, author, list)
	if err == nil {
		err = sv.requireStorage(ctx, list)
	}
	if err != nil {
		return OverridesSet{}, err
	}
	set.Written, err = sv.writeOverrides(ctx, append(batch, sv.historyOfSet(ctx, by, list)...))
	switch {
	case err != nil:
		return OverridesSet{}, err
	case len(list) == 1:
		o := &list[0]
		terms := override.Summarize(o, preview.EachPeriod(sv.Previewer, o))
		sv.engine.Log.Info("an override is set", append(sv.logSubject(o.Subject, o.Name), "terms", terms, "until", o.JSON().Until,
			"reason", o.Reason, "by", cmp.Or(o.By, by), "verified", author.Verified, "storage", string(set.Storage), "unreached", set.Unreached)...)
	case len(list) > 1:
		sv.engine.Log.Info("a list of overrides is set", "added", set.Added, "changed", set.Changed, "unchanged", set.Unchanged,
			"by", by, "verified", author.Verified, "storage", string(set.Storage), "unreached", set.Unreached)
	}
	return set, nil
}

// CheckOverrides returns what [Service.SetOverrides] would return now, and changes nothing.
func (sv *Service) CheckOverrides(ctx context.Context, list ...Override) (OverridesSet, error) {
	list, err := sv.resolveEnds(ctx, list)
	if err != nil {
		return OverridesSet{}, err
	}
	batch, set, err := sv.prepareOverrides(ctx, history.Origin{}, list)
	if err == nil {
		err = sv.requireStorage(ctx, list)
	}
	if err == nil {
		err = explainFull(sv.engine.Cluster.Records().Validate(batch))
	}
	if err != nil {
		return OverridesSet{}, err
	}
	return set, nil
}

// requireStorage refuses overrides that a stop would lose. It never refuses a block, which an operator needs at once.
func (sv *Service) requireStorage(ctx context.Context, list []Override) error {
	hasTerms := slices.ContainsFunc(list, func(o Override) bool { return !o.Blocked })
	if hasTerms && sv.engine.Cluster.LacksStorage(ctx) {
		return ErrNoStorage
	}
	return nil
}

func (sv *Service) writeOverrides(ctx context.Context, batch []records.Record) (cluster.Written, error) {
	written, err := sv.engine.Cluster.RecordSync().Write(ctx, batch)
	return written, explainFull(err)
}

func explainFull(err error) error {
	if errors.Is(err, records.ErrFull) {
		return ErrTooManyOverrides
	}
	return err
}

// RemoveOverride removes an override on all nodes, even if this node does not know of it yet.
func (sv *Service) RemoveOverride(ctx context.Context, by string, s Subject, name string) (wasSet bool, _ cluster.Written, _ error) {
	if err := validateKey(s, name); err != nil {
		return false, cluster.Written{}, err
	}
	wasSet = sv.findOverride(s, name) != nil
	removal := records.Record{Table: records.Overrides, Key: override.Key(s, name), Removed: true}
	written, err := sv.writeOverrides(ctx, append(sv.historyOfRemoval(ctx, by, s, name), removal))
	if err != nil {
		return false, written, err
	}
	sv.engine.Log.Info("an override is removed", append(sv.logSubject(s, name), "was_set", wasSet, "by", by,
		"verified", history.OriginOf(ctx).Verified, "storage", string(written.Storage), "unreached", written.Unreached)...)
	return wasSet, written, nil
}

// logSubject returns the log attributes for an override. They have only a hash of the subject, because a param's value may be a
// secret, such as an API key.
func (sv *Service) logSubject(s Subject, name string) []any {
	return []any{"param", s.Param, "subject_hash", fmt.Sprintf("%016x", sv.SubjectHash(s)), "name", name}
}

// Overrides returns the overrides of a subject that have not ended, the latest last.
func (sv *Service) Overrides(s Subject) []Override {
	return sv.engine.Overrides.Terms(s, sv.engine.Now().UnixNano()).Overrides()
}

// OverridesAfter yields [Service.Overrides] for each subject after s, ordered by param and value. The zero
// Subject precedes all others.
func (sv *Service) OverridesAfter(s Subject) iter.Seq2[Subject, []Override] {
	return func(yield func(Subject, []Override) bool) {
		for s, terms := range sv.engine.Overrides.After(s, sv.engine.Now().UnixNano()) {
			if !yield(s, terms.Overrides()) {
				return
			}
		}
	}
}

// findOverride returns an override in force, or nil.
func (sv *Service) findOverride(s Subject, name string) *Override {
	list := sv.Overrides(s)
	if i := slices.IndexFunc(list, func(o Override) bool { return o.Name == name }); i >= 0 {
		return &list[i]
	}
	return nil
}
