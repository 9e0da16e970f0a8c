package overview

import "time"

// Refusals says how much the cluster refuses now.
type Refusals struct {
	Seconds   int64      `json:"seconds"` // Seconds is the time over which the next three fields count, on all nodes.
	Decided   uint64     `json:"decided"`
	Refused   uint64     `json:"refused"`
	Shadow    uint64     `json:"shadow"`             // Shadow counts the requests that buckets in shadow mode would have refused.
	Exhausted *Exhausted `json:"exhausted,omitzero"` // Exhausted is nil if no bucket is reported.

	// Dropped counts the takes that each node has dropped in the last ten minutes.
	Dropped map[string]uint64 `json:"dropped_takes,omitempty"`
	Policy  *PolicyAge        `json:"policy,omitzero"`

	Broken []Rejection `json:"broken,omitempty"` // Broken has the rejections of the buckets that reject nearly all of their requests.
}

// Rejection has the requests of the last minute that were invalid because they lacked a value for a bucket.
type Rejection struct {
	Bucket   string `json:"bucket"`
	Needs    string `json:"needs"` // Needs is the field that the requests lack.
	Requests uint64 `json:"requests"`
}

// PolicyAge says since when the policy is in force.
type PolicyAge struct {
	Since   time.Time `json:"since"`
	Changed bool      `json:"changed"` // Changed is false if the nodes started at Since, and know of no earlier policy.
}

// Exhausted counts the customers that a reported bucket refuses now.
type Exhausted struct {
	Customers int `json:"customers"`
	Of        int `json:"of"` // Of is the number of customers whose counts were read.
	// Complete is false if a node did not answer, a namespace is unavailable, or there are more customers than can be read in a second.
	Complete bool `json:"complete"`
}
