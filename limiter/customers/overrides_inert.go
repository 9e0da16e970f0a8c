package customers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/english"
	"weir/limiter/customers/preview"
	"weir/policy"
)

// OverrideValidator returns a function that validates an override without a node, and accepts an end in the past. The function
// also returns the inert parts, which have no effect under the policy.
func OverrideValidator(p *policy.Policy) func(*Override) (inert []*policy.FieldError, _ error) {
	inertParts := InertParts(p)
	return func(o *Override) ([]*policy.FieldError, error) {
		if err := validateOverride(o, time.Unix(0, 0)); err != nil {
			return nil, err
		}
		return inertParts(o), nil
	}
}

// scope is what the overrides of one param, or of accounts, can change in a policy.
type scope struct {
	buckets, flags []string // buckets names the buckets that have the param in their keys, and flags names their plans.
	// hasMonth is true if one of the buckets has a period that a billing day moves, and hasZone if one has a period with a zone.
	hasMonth, hasZone bool
}

// scopes has the scopes of all params of a policy, with which it finds the inert parts of overrides.
type scopes struct {
	policy  *policy.Policy
	byParam map[string]*scope // byParam has the scope of each param that some bucket counts by. The key "" stands for accounts.
	// lacksFiles is true if a namespace has no valid file. Its buckets may count by any param, and have any plan or period.
	lacksFiles bool
}

// InertParts returns a function that says which parts of an override have no effect under a policy, and why. It leaves out
// those that an unavailable namespace may need.
func InertParts(p *policy.Policy) func(*Override) []*policy.FieldError {
	all := scopes{policy: p, byParam: make(map[string]*scope), lacksFiles: p.UnavailableNamespaces() != nil}
	for _, b := range preview.BucketsOf(p) {
		for _, param := range b.Subjects() {
			s := cmp.Or(all.byParam[param], new(scope))
			all.byParam[param] = s
			s.buckets = append(s.buckets, b.Name)
			for _, f := range b.Flags {
				if !slices.Contains(s.flags, f.Flag) {
					s.flags = append(s.flags, f.Flag)
				}
			}
			s.hasMonth = s.hasMonth || b.Period.IsMonth()
			s.hasZone = s.hasZone || b.Period.HasZone()
		}
	}
	return all.inertParts
}

// inertParts returns an error for each part of the override that the policy cannot apply.
func (all scopes) inertParts(o *Override) (errs []*policy.FieldError) {
	part, s := subjectField(o.Subject), all.byParam[o.Subject.Param]
	if all.lacksFiles {
		return all.inertAmounts(cmp.Or(s, new(scope)), o)
	}
	if s == nil {
		var known []string
		for _, param := range slices.Sorted(maps.Keys(all.byParam)) {
			known = append(known, subjectField(Subject{Param: param}))
		}
		return append(errs, fieldError(part, "no bucket counts by %s%s", part, suggest(part, known)))
	}
	for _, flag := range o.Flags {
		switch {
		case slices.Contains(s.flags, flag):
		case all.isBypassFlag(flag):
			errs = append(errs, fieldError("flags", "%q is the bypass flag, which only a request can bring; set high limits instead", flag))
		default:
			errs = append(errs, fieldError("flags", "no bucket with %s in its key has the plan %.64q%s", part, flag, suggest(flag, s.flags)))
		}
	}
	errs = append(errs, all.inertAmounts(s, o)...)
	if o.BillingDay != 0 && !s.hasMonth {
		errs = append(errs, fieldError("billing_day", "no bucket with %s in its key has the period month", part))
	}
	if o.Zone != "" && !s.hasZone {
		errs = append(errs, fieldError("zone", "no bucket with %s in its key has a period with a zone", part))
	}
	return errs
}

func (all scopes) isBypassFlag(flag string) bool {
	for ns := range all.policy.Namespaces() {
		if flag != "" && flag == ns.BypassFlag {
			return true
		}
	}
	return false
}

// inertAmounts returns an error for each of the override's limits and extras that its bucket cannot have.
func (all scopes) inertAmounts(s *scope, o *Override) (errs []*policy.FieldError) {
	validate := func(field string, amounts map[string]int64) {
		first := len(errs)
		for name, amount := range amounts {
			if detail := all.whyAmountIsInert(s, o.Subject, name, amount); detail != "" {
				errs = append(errs, &policy.FieldError{Field: fmt.Sprintf("%s.%.256s", field, name), Detail: detail})
			}
		}
		slices.SortFunc(errs[first:], func(a, b *policy.FieldError) int { return strings.Compare(a.Field, b.Field) })
	}
	validate("limits", o.Limits)
	validate("extra", o.Extra)
	return errs
}

// whyAmountIsInert says why a bucket cannot have a limit or an extra for the subject, or returns "".
func (all scopes) whyAmountIsInert(s *scope, subject Subject, bucket string, amount int64) string {
	b, ok := all.policy.BucketOrGlobal(bucket)
	if !ok && all.policy.RequireAvailable(bucket) != nil {
		return ""
	}
	if !ok {
		return fmt.Sprintf("unknown bucket %.120q%s", bucket, suggest(bucket, s.buckets))
	}
	highest := b.MaxLimit()
	switch {
	case !slices.Contains(b.Subjects(), subject.Param):
		return fmt.Sprintf("the bucket %q does not count by %s%s", bucket, subjectField(subject), suggestSubject(b, s))
	case amount < 0 || amount > highest:
		return fmt.Sprintf("%d is not between 0 and %d", amount, highest)
	}
	return ""
}

// suggestSubject returns a hint for the end of a message. It says how to name a customer of the bucket, or else which buckets to
// use.
func suggestSubject(b *policy.Bucket, s *scope) string {
	subjects := b.Subjects()
	switch {
	case len(subjects) == 0:
		return suggest("", s.buckets)
	case subjects[0] == "":
		return "; name the customer by account, as in --account ID"
	}
	return fmt.Sprintf("; name the customer by params.%s, as in --param %[1]s=VALUE", subjects[0])
}

// suggest returns a hint for the end of a message. It has the known name that was probably meant, or else all known names if they
// are few.
func suggest(name string, known []string) string {
	switch hint := english.DidYouMean(name, known); {
	case hint != "":
		return hint
	case len(known) > 0 && len(known) <= 8:
		return "; use " + strings.Join(known, " or ")
	}
	return ""
}
