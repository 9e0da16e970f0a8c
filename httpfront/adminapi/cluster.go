package adminapi

import "weir/httpfront/activity"

// PurgeRequest is the request of POST /v1/purge.
type PurgeRequest struct {
	UpTo   int64 `json:"up_to"` // UpTo makes the purge also drop older counters with at most so many units.
	DryRun bool  `json:"dry_run"`
}

// Purged is the answer of POST /v1/purge.
type Purged struct {
	Counters *int `json:"counters"` // Counters is the number of counters that were dropped, or would be.
	DryRun   bool `json:"dry_run"`
	// Unreached counts the living members that did not answer, and so may still have such counters.
	Unreached int    `json:"unreached"`
	Names     int    `json:"names,omitzero"`      // Names is the number of unused names that were removed, or would be.
	NamesKept string `json:"names_kept,omitzero"` // NamesKept says why the purge removes no names.
}

func (p *Purged) IsComplete() bool { return p.Counters != nil }

// Dismissed is the answer of POST /v1/dismiss.
type Dismissed struct {
	Partitions *int `json:"partitions"`    // Partitions counts the partitions whose loss was dismissed.
	Unreached  int  `json:"unreached"`     // Unreached counts the living members that may still report a loss.
	Gaps       int  `json:"gaps,omitzero"` // Gaps counts the dismissed reports that lists of usage lack customers.

	ReplacedQuotas int `json:"replaced_quotas,omitzero"`
}

func (d *Dismissed) IsComplete() bool { return d.Partitions != nil }

// ForgetRequest is the request of POST /v1/forget.
type ForgetRequest struct {
	Member string `json:"member"`
}

// Forgotten is the answer of POST /v1/forget.
type Forgotten struct {
	Member    string `json:"member"`
	Unreached int    `json:"unreached"` // Unreached counts the living members that may still list Member.
}

func (f *Forgotten) IsComplete() bool { return f.Member != "" }

// Top is the answer of GET /v1/top.
type Top struct {
	activity.Top
	Missing []string `json:"missing,omitempty"` // Missing names the living members that gave no readable answer.
}

func (t *Top) IsComplete() bool { return t.Seconds > 0 }
