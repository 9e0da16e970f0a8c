package overview

import "time"

// Refusals says how much the cluster refuses now.
type Refusals struct {
	Seconds   int64      `json:"seconds"` // over which the next three fields count, on all nodes
	Decided   uint64     `json:"decided"`
	Refused   uint64     `json:"refused"`
	Shadow    uint64     `json:"shadow"`             // refusals that buckets in shadow mode have left out
	Exhausted *Exhausted `json:"exhausted,omitzero"` // nil if no bucket is reported

	Dropped map[string]uint64 `json:"dropped_takes,omitempty"` // by node, in the last ten minutes
	Policy  *PolicyAge        `json:"policy,omitzero"`

	Broken []Rejection `json:"broken,omitempty"` // of the buckets that reject nearly all of their requests
}

// Rejection has the requests of the last minute that were invalid because they lacked a value for a bucket.
type Rejection struct {
	Bucket   string `json:"bucket"`
	Needs    string `json:"needs"`
	Requests uint64 `json:"requests"`
}

// PolicyAge says since when the policy is in force.
type PolicyAge struct {
	Since   time.Time `json:"since"`
	Changed bool      `json:"changed"` // false if the nodes started then, and know of no earlier policy
}

// Exhausted counts the customers whom a reported bucket refuses.
type Exhausted struct {
	Customers int  `json:"customers"`
	Of        int  `json:"of"`       // customers whose counts were read
	Complete  bool `json:"complete"` // false if a node did not answer, or there are more customers than a second allows
}
