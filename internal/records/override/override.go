// Package override describes what operators have decided about single customers: a plan, limits,
// extras, a billing day or a zone. It encodes an [Override] as a record of the replicated set, and keeps
// all of them in an [Index] for the planner. It knows no policy, does no I/O and reads no clock.
//
// # Records
//
// A record's key is the param, the value and the name, separated by the byte 0. An empty param means an
// account. Its value is the version, the byte 1, and a list of fields. Each field is a tag byte, a string
// after its length, and a number. Lengths and numbers are unsigned varints. The tags are in record.go.
//
// Readers skip unknown tags, so a new field needs no new version. A node ignores a record of another
// version, and logs a warning.
package override

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Subject is a customer: an account, or one value of a param. Subjects are compared byte by byte, like
// the parts of a bucket's key. So "Acme" is not "acme", and "007" is not "7".
type Subject struct {
	Param string // Param is empty for an account.
	Value string
}

// String returns the subject as in "org=acme" or "account 1001".
func (s Subject) String() string {
	if s.Param == "" {
		return "account " + s.Value
	}
	return s.Param + "=" + s.Value
}

// Override changes the limits of one subject, in the buckets whose key contains it.
type Override struct {
	Subject Subject
	Name    string // Name distinguishes the overrides of one subject. It may be empty.

	Flags      []string         // Flags replaces the request's flags, unless it is nil. An empty list means no flags.
	Limits     map[string]int64 // Limits has a limit by bucket. 0 is a ban.
	Extra      map[string]int64 // Extra has units by bucket, which are added to the limit that applies.
	BillingDay int              // BillingDay is 1 to 31, or 0 for none.
	Zone       string           // Zone is an IANA name, or empty for none.
	Blocked    bool             // Blocked is a ban in all buckets, whatever other overrides say.

	Until  time.Time // Until is the first instant at which the override no longer applies. Zero means never.
	Reason string
	By     string    // By names the author.
	At     time.Time // At is when the override was set. Where overrides of a subject disagree, the latest wins.

	Verified bool // Verified says that By is the name of a token. The node sets it.
}

// Summarize describes what an override changes, as in "plan PRO, monthly +10000, billing day 15". eachPeriod names the buckets in
// which an extra is described as applying in each period.
func Summarize(o *Override, eachPeriod []string) string {
	var parts []string
	add := func(present bool, format string, args ...any) {
		if present {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(o.Blocked, "blocked")
	add(o.Flags != nil && len(o.Flags) == 0, "no plan")
	add(len(o.Flags) > 0, "plan %s", strings.Join(o.Flags, " "))
	for _, bucket := range slices.Sorted(maps.Keys(o.Limits)) {
		add(o.Limits[bucket] == 0, "%s banned", bucket)
		add(o.Limits[bucket] != 0, "%s = %d", bucket, o.Limits[bucket])
	}
	for _, bucket := range slices.Sorted(maps.Keys(o.Extra)) {
		returns := slices.Contains(eachPeriod, bucket)
		add(returns, "%s +%d in each period", bucket, o.Extra[bucket])
		add(!returns, "%s +%d", bucket, o.Extra[bucket])
	}
	add(o.BillingDay != 0, "billing day %d", o.BillingDay)
	add(o.Zone != "", "zone %s", o.Zone)
	return strings.Join(parts, ", ")
}
