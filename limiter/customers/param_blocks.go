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

// noteParamBlocks keeps blockedParams up to date with the records of overrides.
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

// blockingParam returns the hash of the param whose block ends last, or 0 if none is blocked.
func (sv *Service) blockingParam(params policy.Params) (hash uint64) {
	var last time.Time
	for name, value := range params {
		s := Subject{Param: name, Value: value}
		if until := sv.blockedUntil(s); until.After(last) {
			hash, last = sv.SubjectHash(s), until
		}
	}
	return hash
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
