package customers

import (
	"slices"
	"strings"
	"time"

	"weir/internal/records"
	"weir/internal/records/override"
	"weir/policy"
)

// BlockName is the name of the override that blocks a param's value. No other override has it.
const BlockName = "block"

// BlocksParam reports whether a described override blocks a param's value, and the policy can apply that.
func BlocksParam(j override.JSON) bool { return j.Blocked && len(j.Inert) == 0 }

func (sv *Service) noteParamBlocks(batch []records.Record) {
	for _, r := range batch {
		s, name, _ := override.ParseKey(r.Key)
		switch {
		case name != BlockName:
		case r.Removed:
			sv.blockedParams.Delete(s)
		default:
			sv.blockedParams.Store(s, nil)
		}
	}
}

// BlockedParams returns the overrides in force that block a param's value, ordered by subject.
func (sv *Service) BlockedParams() (blocks []Override) {
	for s := range sv.blockedParams.Range {
		blocks = append(blocks, slices.DeleteFunc(sv.Overrides(s.(Subject)), func(o Override) bool { return !o.Blocked })...)
	}
	slices.SortFunc(blocks, func(a, b Override) int { return strings.Compare(a.Subject.String(), b.Subject.String()) })
	return blocks
}

// blockingParam returns the param whose block has refused a request, if any. The request may have other blocked params, by
// which none of its buckets counts.
func (sv *Service) blockingParam(r *Refused) (_ Subject, ok bool) {
	if r.BlockedUntil == 0 {
		return Subject{}, false
	}
	for name, value := range r.Params {
		s := Subject{Param: name, Value: value}
		if sv.blockedUntil(s).Equal(time.Unix(0, r.BlockedUntil)) {
			return s, true
		}
	}
	return Subject{}, false
}

// enforcesBlock reports whether the block of a param refuses in any bucket. The route of a refusal cannot narrow that
// down, because an edit may have given the request's path to another route.
func enforcesBlock(p *policy.Policy, param string) bool {
	return slices.ContainsFunc(p.Buckets, func(b *policy.Bucket) bool { return !b.Shadow && slices.Contains(b.Subjects(), param) })
}

// blockedUntil returns the end of a subject's block, or the zero time.
func (sv *Service) blockedUntil(s Subject) time.Time {
	if terms := sv.engine.Overrides.Terms(s, sv.engine.Now().UnixNano()); terms != nil {
		if from, ok := terms.Blocked(); ok {
			return time.Unix(0, from.Until)
		}
	}
	return time.Time{}
}
