package file

import (
	"slices"
	"strings"
	"time"

	"weir/leaky"
	"weir/policy"
)

// blockFor reads one duration, or a list of them. As in a check, a text may have several with commas between them.
func (r *reader) blockFor(v *value) (lengths []time.Duration) {
	if v == nil {
		return nil
	}
	errors := len(r.errors)
	for _, item := range r.oneOrMore(v, "duration", "[2m, 1h, 1d]") {
		for text := range strings.SplitSeq(item.text, ",") {
			part := *item
			part.text = text
			lengths = append(lengths, r.window(&part))
		}
	}
	if n := len(lengths); len(r.errors) == errors && (n == 0 || n > leaky.MaxPenalties) {
		r.addError(v.line, "%s has %d durations; write 1 to %d, as in [2m, 1h, 1d]", v.name, n, leaky.MaxPenalties)
	}
	return lengths
}

// exempt reads the networks whose addresses skip a bucket.
func (r *reader) exempt(b *policy.Bucket, v *value) {
	b.Exempt = r.networks(v)
	for _, network := range b.Exempt {
		if network.Bits() == 0 {
			r.warn(v.line, "%s has %s, which lifts the bucket for all such addresses; write the networks that you trust", v.name, network)
		}
	}
}

// warnOfIdlePenalty warns of block_for in a bucket whose limits are all 0 or unlimited, because such limits start no penalty.
func (r *reader) warnOfIdlePenalty(b *policy.Bucket, v *value) {
	canPenalize := func(f policy.FlagLimit) bool { return !f.Unlimited && f.Rule.Limit() > 0 }
	if v == nil || b.Limit() > 0 || slices.ContainsFunc(b.Flags, canPenalize) {
		return
	}
	r.warn(v.line, "%s blocks nobody, because a limit of 0 refuses without starting a block; "+
		"write a limit of at least 1, unless overrides or requests bring one", v.name)
}

// warnOfSharedPenalty warns of a penalty that one caller can start for others, unless the bucket says that it is shared.
func (r *reader) warnOfSharedPenalty(b *policy.Bucket, v *value) {
	isOwn := slices.Contains(b.Parts(), policy.KeyCaller) || slices.Contains(b.Parts(), policy.KeyAccount)
	if v == nil || isOwn || b.Scope == policy.ScopeShared {
		return
	}
	r.warn(v.line, "%s blocks all who share a key, such as an organisation or an office's address, so one caller can shut others out; "+
		"add caller to the key, or write scope: shared if you accept that", v.name)
}
