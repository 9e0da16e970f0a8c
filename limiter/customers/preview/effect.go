package preview

import (
	"slices"
	"strings"
	"time"
)

// Effect is what a change does to customers now. A customer is locked out if a bucket admits one more unit before the
// change and none after it, and freed in the opposite case.
type Effect struct {
	LockedOut int      `json:"locked_out"` // customers, each counted once
	Freed     int      `json:"freed"`
	Buckets   []Bucket `json:"buckets"`
	// Changes has the first few limits that lock out, and then those that free. For one customer it continues
	// with other changed limits, and with those that refuse as before.
	Changes    []Change `json:"changes"`
	Unchecked  []string `json:"unchecked"`  // edits that may refuse customers whom weir cannot find
	Incomplete []string `json:"incomplete"` // why the numbers may be too low
	Warnings   []string `json:"warnings"`

	// Of a policy.

	Invalid []string `json:"invalid,omitzero"` // those of Unchecked that may make valid requests invalid
	Inert   *Finding `json:"inert,omitzero"`   // overrides that become inert
	Anew    []Anew   `json:"anew,omitzero"`

	// Of overrides.

	Overruled *Finding  `json:"overruled,omitzero"` // overrides of the changed subjects that become overruled
	Rows      []Row     `json:"rows,omitzero"`      // the first [MaxRows] that add or change one
	Customer  *Customer `json:"customer,omitzero"`  // unless the change is a list
}

// Bucket counts the customers whose limit changes in one bucket.
type Bucket struct {
	Name      string `json:"bucket"`
	Lower     int    `json:"lower"`
	Higher    int    `json:"higher"`
	LockedOut int    `json:"locked_out"`
	Freed     int    `json:"freed"`
}

// Change is one limit of one customer, before and after.
type Change struct {
	Bucket  string            `json:"bucket"`
	Key     map[string]string `json:"key"`
	Used    *int64            `json:"used,omitzero"` // nil if the bucket drains, or the count is unknown
	Unknown bool              `json:"unknown"`       // the count is, so only a ban is known to refuse
	Assumed bool              `json:"assumed"`       // requests may bring flags or limits that weir does not remember
	Ends    time.Time         `json:"ends,omitzero"` // of the running period
	Before  State             `json:"before"`
	After   State             `json:"after"`

	BlockedUntil time.Time `json:"blocked_until,omitzero"` // if a penalty refuses after the change
	Calendar     *Calendar `json:"calendar,omitzero"`      // if the billing day or the zone changes
}

// State is a limit in one world.
type State struct {
	Limit     int64   `json:"limit"`
	Window    float64 `json:"window,omitzero"` // in seconds; 0 for periods and slots
	Unlimited bool    `json:"unlimited"`       // also if the policy lacks the bucket
	Enforced  bool    `json:"enforced"`
	Refuses   bool    `json:"refuses"` // a request of one unit
}

// Calendar says when a new billing day or zone applies. Zero fields leave them to requests and the policy.
type Calendar struct {
	BillingDay int       `json:"billing_day,omitzero"`
	Zone       string    `json:"zone,omitzero"`
	From       time.Time `json:"from,omitzero"` // zero for at once
}

// Customer describes the subject of a change afterwards.
type Customer struct {
	Refused bool `json:"refused"` // by any of its limits
	Unknown bool `json:"unknown"` // a count that could refuse it is
	Unseen  bool `json:"unseen"`  // weir has looked for its counts, and found none
}

// Anew is a bucket that does not keep its counts.
type Anew struct {
	Bucket string `json:"bucket"`
	Reason string `json:"reason"`
}

// MaxRows is how many rows of a list an [Effect] describes.
const MaxRows = 1000

// Row is an override of a list that differs from the stored one.
type Row struct {
	Index    int    `json:"index"`
	Line     int    `json:"line,omitzero"`   // in its file; only the command that has read the file knows it
	Override string `json:"override"`        // see [Describe]
	Before   string `json:"before,omitzero"` // empty if it is new
	After    string `json:"after"`
}

// Finding counts overrides with a flaw.
type Finding struct {
	Count int    `json:"count"`
	First []Flaw `json:"first"` // a few, in the order of their texts
}

// Flaw is what is wrong with one override.
type Flaw struct {
	Override string `json:"override"` // as in `override "plan" of org=acme`
	Cause    string `json:"cause"`
}

// few is the number of examples of each sort.
const few = 5

// Add counts further overrides, of which the flaws describe some.
func (f *Finding) Add(count int, flaws ...Flaw) {
	f.Count += count
	for _, flaw := range flaws {
		f.First = insert(f.First, flaw, few, func(a, b Flaw) int { return strings.Compare(a.Override, b.Override) })
	}
}

// insert adds an element to a sorted list, which keeps only its first elements.
func insert[T any](list []T, element T, most int, compare func(a, b T) int) []T {
	at, _ := slices.BinarySearchFunc(list, element, compare)
	if at >= most {
		return list
	}
	list = slices.Insert(list, at, element)
	return list[:min(len(list), most)]
}

// appendNew appends a text unless the list has it, or is long.
func appendNew(list []string, text string) []string {
	const most = 100
	if len(list) >= most || slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}
