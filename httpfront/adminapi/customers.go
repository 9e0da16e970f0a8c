package adminapi

import (
	"weir/cluster"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/limiter/customers"
	"weir/limiter/customers/preview"
)

// Written is the part of an answer that describes how safely a change is stored.
type Written struct {
	Storage   cluster.Storage `json:"storage,omitzero"` // Storage is absent after a dry run, and for the block of a caller.
	Unreached int             `json:"unreached"`        // Unreached counts the members that do not know of the change yet.
}

// OverridesSet is the answer of POST /v1/overrides.
type OverridesSet struct {
	Added     int  `json:"added"`
	Changed   int  `json:"changed"`
	Unchanged int  `json:"unchanged"`
	Capacity  *int `json:"capacity"` // Capacity is how many more overrides the cluster could hold before this call.
	DryRun    bool `json:"dry_run"`
	Written
	Overrides []override.JSON `json:"overrides,omitzero"` // Overrides has all overrides of the subject, unless the request is a list.
	Effect    *preview.Effect `json:"effect,omitzero"`
}

func (s *OverridesSet) IsComplete() bool { return s.Capacity != nil }

// OverridePage is the answer of GET /v1/overrides. T is [override.JSON] for a reader. A node uses the encoded text instead,
// because it ends a page by its size in bytes.
type OverridePage[T any] struct {
	Overrides []T      `json:"overrides"`
	Next      string   `json:"next,omitzero"` // Next is the parameter "after" for the next page, or empty on the last page.
	Warnings  []string `json:"warnings,omitzero"`
}

func (p *OverridePage[T]) IsComplete() bool { return p.Overrides != nil }

// OverrideRemoved is the answer of DELETE /v1/overrides.
type OverrideRemoved struct {
	Was bool `json:"was_set"`
	Written
	Overrides []override.JSON `json:"overrides"` // Overrides has the overrides that the subject still has.
	Effect    *preview.Effect `json:"effect,omitzero"`
}

func (r *OverrideRemoved) IsComplete() bool { return r.Storage != "" }

// UsagePage is the answer of GET /v1/usage.
type UsagePage struct {
	Usage []customers.Usage `json:"usage"`
	// Next is the parameter "after" for the next page, or empty on the last page.
	Next       string   `json:"next,omitzero"`
	Total      int      `json:"total"`          // Total counts the rows of all pages.
	Parts      []string `json:"parts,omitzero"` // Parts names the parts of the keys, for the columns of an export.
	Incomplete []string `json:"incomplete"`     // Incomplete has the reasons why the list may lack customers or units.
}

func (p *UsagePage) IsComplete() bool { return p.Usage != nil }

// History is the answer of GET /v1/history.
type History struct {
	Changes []history.Change `json:"changes"`
}

func (h *History) IsComplete() bool { return h.Changes != nil }
