package customers

import (
	"testing"
	"time"

	"weir/internal/records/override"
	"weir/policy"
)

// Package records tests what Urgent does to a full table.
func TestOnlyBlocksMayExceedTheBoundOfOverrides(t *testing.T) {
	p := preparation{
		index: new(override.Index), now: noon, inertParts: func(*Override) []*policy.FieldError { return nil },
		subjects: map[Subject]subjectState{}, keys: map[string]bool{}, validateSubject: func(Subject) *policy.FieldError { return nil },
	}
	acme := Subject{Param: "org", Value: "acme"}
	for _, o := range []Override{{Subject: acme, Name: BlockName, Blocked: true, Until: noon.Add(time.Hour)}, {Subject: acme, Flags: []string{"PRO"}}} {
		r, err := p.add(o)
		same(t, "error", err, nil)
		same(t, "urgent", r.Urgent, o.Blocked)
	}
}
