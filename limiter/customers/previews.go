package customers

import (
	"context"
	"slices"
	"time"

	"weir/internal/records/blocks"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/limiter/customers/preview"
)

// PreviewOverrides returns what [Service.SetOverrides] would do to customers now, and changes nothing.
func (sv *Service) PreviewOverrides(ctx context.Context, list ...Override) (*preview.Effect, error) {
	list, err := sv.resolveEnds(ctx, list)
	if err != nil {
		return nil, err
	}
	list, err = sv.asStored(ctx, list)
	if err != nil {
		return nil, err
	}
	return sv.Previewer.OfOverrides(ctx, list), nil
}

// asStored checks a list, and returns it with the times that it would be stored with.
func (sv *Service) asStored(ctx context.Context, list []Override) ([]Override, error) {
	batch, _, err := sv.prepareOverrides(ctx, history.Origin{}, list)
	stored := make([]Override, 0, len(list))
	for _, r := range batch {
		o, _ := override.Decode(r.Key, r.Value) // The record was just encoded.
		stored = append(stored, o)
	}
	return stored, err
}

// PeriodEnd returns the value for the Until of an [Override] that ends with its customer's running period. The value lies beyond
// RFC 3339, so no real end equals it.
func PeriodEnd() time.Time { return time.Date(10_000, time.January, 1, 0, 0, 0, 0, time.UTC) }

// resolveEnds returns the list with an instant in place of each [PeriodEnd]. It refuses a block that is too long for
// the role of its author.
func (sv *Service) resolveEnds(ctx context.Context, list []Override) ([]Override, error) {
	list, err := sv.endWithPeriods(ctx, list)
	if err != nil || !history.OriginOf(ctx).Support {
		return list, err
	}
	latest := sv.engine.Now().Add(blocks.MaxDuration)
	for i := range list {
		if list[i].Blocked && list[i].Until.After(latest) {
			return nil, &OverrideError{i, fieldError("until", "the role support blocks for at most 30 days; give an earlier end")}
		}
	}
	return list, nil
}

// endWithPeriods returns the list with the end of the customer's running period in place of each [PeriodEnd].
func (sv *Service) endWithPeriods(ctx context.Context, list []Override) ([]Override, error) {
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
		// This end passes validation, and is replaced below.
		list[i].Until = time.Date(lastYear, time.January, 1, 0, 0, 0, 0, time.UTC)
	}
	stored, err := sv.asStored(ctx, list)
	if err != nil {
		return nil, err
	}
	if i, err := sv.Previewer.EndWithPeriods(ctx, stored, open); err != nil {
		return nil, &OverrideError{i, fieldError("until", "%v", err)}
	}
	for _, i := range open {
		list[i].Until = stored[i].Until
	}
	return list, nil
}
