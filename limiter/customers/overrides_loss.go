package customers

import "weir/internal/records/override"

// ValidateUnnamed returns a *[policy.FieldError] if an override without a name would remove a setting of the stored one, or make
// a permanent one temporary. An operator who leaves out the name most likely means to add to the customer's plan.
func (sv *Service) ValidateUnnamed(next *Override) error {
	if next.Name != "" {
		return nil
	}
	stored := sv.findOverride(next.Subject, "")
	if stored == nil || !loses(stored, next) {
		return nil
	}
	return fieldError("name", "this would replace the override without a name (%s); to add to that, give this one a name; "+
		"to replace it, remove it first", override.Summarize(stored, nil))
}

// loses reports whether the next override lacks a setting of the stored one, or has an end although the stored one has none.
func loses(stored, next *Override) bool {
	switch {
	case stored.Flags != nil && next.Flags == nil:
	case lacksBucket(stored.Limits, next.Limits):
	case lacksBucket(stored.Extra, next.Extra):
	case stored.BillingDay != 0 && next.BillingDay == 0:
	case stored.Zone != "" && next.Zone == "":
	case stored.Until.IsZero() && !next.Until.IsZero():
	default:
		return false
	}
	return true
}

func lacksBucket(stored, next map[string]int64) bool {
	for bucket := range stored {
		if _, ok := next[bucket]; !ok {
			return true
		}
	}
	return false
}
