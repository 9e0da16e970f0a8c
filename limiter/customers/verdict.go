package customers

import (
	"cmp"
	"net/url"
	"slices"

	"weir/internal/records/names"
	"weir/limiter/engine"
	"weir/policy"
)

// Verdict says whether a customer's next request would be refused, at one unit or its route's cost, and by what. weir why and the
// status page only put it into words.
type Verdict struct {
	State    State      `json:"state"`    // State is the answer in one word: blocked, limited, unsure or not_limited.
	Limits   []Standing `json:"limits"`   // Limits has the limits that refuse, or may do so.
	Refusals []Refusal  `json:"refusals"` // Refusals has the refusals that would recur, unless one of the Limits stands for them.
}

// State summarizes a [Verdict].
type State string

// These are the states, the most severe first.
const (
	Blocked    State = "blocked" // An operator has blocked the customer.
	Limited    State = "limited"
	Unsure     State = "unsure" // A limit is assumed, a count is unread, or only some requests are refused.
	NotLimited State = "not_limited"
)

// Judge returns the verdict on a customer with these limits and recent refusals, the latest first.
//
// A limit was read just now, as a request would read it, so it is better evidence than an earlier refusal. But only a refusal
// shows which flags and limit the requests bring to a bucket that is not reported.
func Judge(isBlocked bool, limits []Standing, refusals []Refusal) Verdict {
	var certain, unsure Verdict
	var known []Standing
	for _, s := range limits {
		latest := slices.IndexFunc(refusals, func(r Refusal) bool { return isCountOf(&s, &r) })
		bringsNothing := latest >= 0 && refusals[latest].Plain
		isPenalized := !s.BlockedUntil.IsZero() // A penalty refuses whatever the limit is.
		if latest >= 0 && refusals[latest].Route == "" {
			s.Unlisted = false // The refused requests name the bucket, so it needs no route.
		}
		switch {
		case s.Unread:
		// This is a feature that the customer has neither bought nor tried.
		case len(s.Needs) > 0 && latest < 0:
		case s.Unlisted:
			unsure.addIfRefusing(&s)
		case !s.Assumed || bringsNothing || isPenalized:
			known = append(known, s)
			certain.addIfRefusing(&s)
		case latest < 0:
			unsure.addIfRefusing(&s)
		}
	}
	for _, r := range refusals {
		isKnown := slices.ContainsFunc(known, func(s Standing) bool { return isCountOf(&s, &r) })
		switch {
		case r.RetryAfter == 0:
		case r.Oversized > 0:
			unsure.Refusals = append(unsure.Refusals, r)
		case r.Reason == engine.ReasonBlocked || !isKnown:
			certain.Refusals = append(certain.Refusals, r)
		}
	}
	hasUnread := slices.ContainsFunc(limits, func(s Standing) bool { return s.Unread && s.Enforced })
	switch {
	case isBlocked:
		certain.State = Blocked
		return certain
	case certain.hasCause():
		certain.State = Limited
		return certain
	case unsure.hasCause() || hasUnread:
		unsure.State = Unsure
		return unsure
	}
	return Verdict{State: NotLimited}
}

func (v *Verdict) addIfRefusing(s *Standing) {
	isSpent := s.RetryAfter > 0 || s.TooCostly.fits(s.Limit)
	if isSpent && s.Enforced {
		v.Limits = append(v.Limits, *s)
	}
}

func (v *Verdict) hasCause() bool { return len(v.Limits)+len(v.Refusals) > 0 }

// isCountOf reports whether a limit describes the counter that has caused a refusal.
func isCountOf(s *Standing, r *Refusal) bool {
	if r.Bucket != s.Bucket {
		return false
	}
	parts := map[string]string{names.Credential: r.Credential, names.Application: cmp.Or(r.Application, "unknown")}
	for part, value := range parts {
		if own, ok := s.Key[part]; ok && own != value {
			return false
		}
	}
	params, _ := url.ParseQuery(r.Params) // A node has encoded the query.
	for name := range params {
		if s.Key[policy.PartOf(name)] != params.Get(name) {
			return false
		}
	}
	return true
}
