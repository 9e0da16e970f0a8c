package preview

import (
	"slices"
	"strings"
	"time"
)

// Effect is what a change does to customers now. A customer is locked out if a bucket admits one more unit before the
// change and none after it, and freed in the opposite case.
type Effect struct {
	LockedOut int `json:"locked_out"` // LockedOut counts each customer once, however many buckets lock it out. So does Freed.
	Freed     int `json:"freed"`
	// Buckets has the numbers for each bucket in which a limit changes, or a customer is locked out or freed. It is sorted by
	// name.
	Buckets []Bucket `json:"buckets"`
	// Changes has the first few limits that lock out, and then those that free. For one customer it continues
	// with other changed limits, and with those that refuse as before.
	Changes    []Change `json:"changes"`
	Unchecked  []string `json:"unchecked"`  // Unchecked describes the edits that may refuse customers whom weir cannot find.
	Incomplete []string `json:"incomplete"` // Incomplete says why the numbers may be too low.
	// Warnings describes further consequences that the operator may not intend, such as a period that would end early.
	Warnings []string `json:"warnings"`

	// These fields are set only for a change of the policy.

	Invalid []string `json:"invalid,omitzero"` // Invalid has the edits in Unchecked that may make valid requests invalid.
	// Inert has the overrides with a part that the new policy cannot apply, unlike the old one.
	Inert   *Finding `json:"inert,omitzero"`
	Refills []Refill `json:"anew,omitzero"` // Refills has the buckets and rules whose counts would start again from 0.

	// These fields are set only for a change of overrides.

	Overruled *Finding  `json:"overruled,omitzero"` // Overruled has the overrides of the changed subjects that become overruled.
	Rows      []Row     `json:"rows,omitzero"`      // Rows has the first [MaxRows] rows that add or change an override.
	Customer  *Customer `json:"customer,omitzero"`  // Customer is nil if the change is a list of several overrides.

	// ByPlan has the limits of one customer that change in another direction than Changes says, if its requests bring a plan.
	ByPlan []Change `json:"by_plan,omitzero"`
}

// Bucket counts the customers whose limit changes in one bucket.
type Bucket struct {
	Name      string `json:"bucket"`
	Lower     int    `json:"lower"`      // Lower is the number of customers whose limit falls.
	Higher    int    `json:"higher"`     // Higher is the number of customers whose limit rises.
	LockedOut int    `json:"locked_out"` // LockedOut is the number of customers whom the bucket admits now, and would refuse.
	Freed     int    `json:"freed"`      // Freed is the number of customers whom the bucket refuses now, and would admit.
}

// Change is one limit of one customer, before and after.
type Change struct {
	Bucket  string            `json:"bucket"`
	Key     map[string]string `json:"key"`           // Key identifies the customer by the parts of the count's key, such as org: acme.
	Used    *int64            `json:"used,omitzero"` // Used is nil if the bucket drains, or the count is unknown.
	Unknown bool              `json:"unknown"`       // Unknown means that the count is unknown, so only a ban is known to refuse.
	Assumed bool              `json:"assumed"`       // Assumed means that requests may bring flags or limits that weir does not remember.
	Ends    time.Time         `json:"ends,omitzero"` // Ends is the end of the running period. It is zero for a bucket without periods.
	Before  State             `json:"before"`
	After   State             `json:"after"`

	Plan string `json:"plan,omitzero"` // Plan is the plan that requests would have to bring. It is set only in [Effect].ByPlan.

	BlockedUntil time.Time `json:"blocked_until,omitzero"` // BlockedUntil is the end of a penalty that refuses after the change, or zero.
	Calendar     *Calendar `json:"calendar,omitzero"`      // Calendar is set if a single customer's billing day or zone changes.
}

// State is a customer's limit either before or after a change.
type State struct {
	Limit     int64   `json:"limit"`
	Window    float64 `json:"window,omitzero"` // Window is in seconds. It is 0 for periods and slots.
	Unlimited bool    `json:"unlimited"`       // Unlimited is also true if the policy lacks the bucket.
	Enforced  bool    `json:"enforced"`        // Enforced is false in shadow mode, and while the policy turns its limits off.
	Refuses   bool    `json:"refuses"`         // Refuses means that the limit refuses a request of one unit.
}

// Calendar says when a new billing day or zone applies. Zero fields leave them to requests and the policy.
type Calendar struct {
	BillingDay int       `json:"billing_day,omitzero"`
	Zone       string    `json:"zone,omitzero"`
	From       time.Time `json:"from,omitzero"` // From is zero if the new calendar applies at once.
}

// Customer describes the subject of a change afterwards.
type Customer struct {
	Refused bool `json:"refused"` // Refused means that one of the customer's limits refuses.
	Unknown bool `json:"unknown"` // Unknown means that a count which could refuse the customer is unknown.
	Unseen  bool `json:"unseen"`  // Unseen means that weir has looked for the customer's counts, and found none.
}

// Refill is a bucket that does not keep its counts, so that all its customers start again from 0.
type Refill struct {
	Bucket string `json:"bucket"`
	Reason string `json:"reason"`
}

// MaxRows is how many rows of a list an [Effect] describes.
const MaxRows = 1000

// Row is an override of a list that differs from the stored one.
type Row struct {
	Index    int    `json:"index"`
	Line     int    `json:"line,omitzero"`   // Line is the row's line in its file. Only the command that has read the file knows it.
	Override string `json:"override"`        // Override names the override in the words of [Describe].
	Before   string `json:"before,omitzero"` // Before is empty if the override is new.
	After    string `json:"after"`
}

// Finding counts overrides with a flaw.
type Finding struct {
	Count int    `json:"count"`
	First []Flaw `json:"first"` // First has a few of the flaws, in the order of their texts.
}

// Flaw describes the problem of one override.
type Flaw struct {
	Override string `json:"override"` // Override is a text such as `override "plan" of org=acme`.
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

// insert adds an element to a sorted list, and then keeps only the first elements. most is their greatest number.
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
