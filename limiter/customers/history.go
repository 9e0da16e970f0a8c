package customers

import (
	"cmp"
	"context"
	"time"

	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/limiter/customers/preview"
)

// historyTimeout is how long a change of a count or a block waits until its history is on disk. After that the history still
// spreads, but the operator gets an answer before being tempted to repeat a refund.
const historyTimeout = 500 * time.Millisecond

func (sv *Service) writeHistory(ctx context.Context, batch []records.Record) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), historyTimeout)
	defer cancel()
	if _, err := sv.engine.Cluster.RecordSync().Write(ctx, batch); err != nil {
		sv.warnOfHistory(err)
	}
}

func (sv *Service) warnOfHistory(err error) {
	sv.engine.Log.Warn("a change is missing from the history, and only the log has it", "error", err.Error(),
		"hint", "unless the history is full, upgrade all nodes")
}

// historyRecords returns the records of changes to overrides, or none if they do not fit. A full history must not
// prevent the change.
func (sv *Service) historyRecords(changes ...history.Change) []records.Record {
	batch := sv.History.Records(changes...)
	if err := sv.engine.Cluster.Records().Validate(batch); err != nil {
		sv.warnOfHistory(err)
		return nil
	}
	return batch
}

// overrideChange describes how one override replaces another. before is nil for a new override, and after is nil for a removal.
func (sv *Service) overrideChange(origin history.Origin, before, after *Override) history.Change {
	o := cmp.Or(after, before)
	c := origin.Change(sv.SubjectHash(o.Subject), history.Set, o.Name)
	c.Before = sv.describeTerms(before)
	c.After = sv.describeTerms(after)
	if after != nil {
		c.Reason = cmp.Or(after.Reason, c.Reason)
	}
	switch {
	case origin.Import:
		c.Action = history.Import
	case o.Blocked && after == nil:
		c.Action, c.Name = history.Unblock, ""
	case o.Blocked:
		c.Action, c.Name = history.Block, ""
	case after == nil:
		c.Action = history.Remove
	}
	return c
}

func (sv *Service) describeTerms(o *Override) string {
	if o == nil {
		return ""
	}
	summary := override.Summarize(o, preview.EachPeriod(sv.Previewer, o))
	if o.Until.IsZero() {
		return summary
	}
	return summary + ", " + history.Until(o.Until)
}

// historyOfSet returns the history for overrides that are about to be set. It leaves out those that change nothing.
func (sv *Service) historyOfSet(ctx context.Context, by string, list []Override) []records.Record {
	origin := history.OriginOf(ctx)
	origin.Import = origin.Import || len(list) > 1
	changes := make([]history.Change, 0, len(list))
	var pacer fair.Pacer
	for i := range list {
		pacer.Rest()
		o := &list[i]
		before := sv.findOverride(o.Subject, o.Name)
		if before == nil || !isSame(*o, *before) {
			origin.By = cmp.Or(o.By, by)
			changes = append(changes, sv.overrideChange(origin, before, o))
		}
	}
	return sv.historyRecords(changes...)
}

// historyOfRemoval returns the history for an override that is about to be removed.
func (sv *Service) historyOfRemoval(ctx context.Context, by string, s Subject, name string) []records.Record {
	before := sv.findOverride(s, name)
	if before == nil {
		return nil
	}
	origin := history.OriginOf(ctx)
	origin.By = by
	return sv.historyRecords(sv.overrideChange(origin, before, nil))
}
