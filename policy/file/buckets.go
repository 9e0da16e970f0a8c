package file

import (
	"regexp"
	"slices"

	"weir/policy"
)

// A colon separates the parts of a bucket's name, and another one marks a placeholder.
var (
	bucketPattern      = regexp.MustCompile(`^(:[A-Za-z_]\w*|[^:?]+)(::[A-Za-z_]\w*|:[^:?]+)*$`)
	placeholderPattern = regexp.MustCompile(`(?:^|:):([A-Za-z_]\w*)`)
	lookalikePattern   = regexp.MustCompile(`(?:\$?[{<\[]+(?:\w+[:.])?|\$)([A-Za-z_]\w*)[}>\]]*`) // placeholders of other languages
)

func (r *reader) global(v *value) {
	if v == nil {
		return
	}
	b := &policy.Bucket{Name: policy.GlobalBucket, Scope: policy.ScopeGlobal}
	r.policy.Global = b
	f := r.fields(v, "limit", "window", "flags", "enforce", "effect", "burst")
	if v.kind != mapping {
		return
	}
	r.limits(b, v, f)
	b.Shadow = !r.boolean(f["enforce"], true)
	r.policy.KeepSessions = choice(r, f["effect"], "revoke_session", "none") == "none"
	if f["effect"] == nil {
		r.warn(v.line, "global lacks the field effect, so its refusals tell API servers to revoke the caller's session; write effect: none, or effect: revoke_session")
	}
}

// isDeclared reports whether the file has such a bucket, even if with an error.
func (r *reader) isDeclared(name string) bool {
	_, ok := r.buckets[name]
	return ok || name == policy.GlobalBucket && r.policy.Global != nil
}

// bucket reads one bucket. It returns nil after an error.
func (r *reader) bucket(v *value) *policy.Bucket {
	errors := len(r.errors)
	f := r.fields(v, "limit", "window", "period", "zone", "starts", "hold", "key", "optional", "flags", "counts", "status",
		"enforce", "exempt_from_global", "keyed_by", "scope", "section", "report", "notify", "fixed", "rolling", "burst", "wait", "refusal",
		"block_for", "exempt", "refund_on")
	if v.kind != mapping {
		return nil
	}
	b := &policy.Bucket{
		Name:             v.key,
		Shadow:           !r.boolean(f["enforce"], true),
		ExemptFromGlobal: r.boolean(f["exempt_from_global"], false),
		Status:           r.status(f["status"]),
		BlockFor:         r.blockFor(f["block_for"]),
		Section:          r.text(f["section"], textForm),
	}
	r.limits(b, v, f)
	r.bucketKey(b, v, f)
	r.usage(b, v, f)
	r.exempt(b, f["exempt"])
	r.refundOn(b, f["refund_on"])
	r.warnOfIdlePenalty(b, f["block_for"])
	r.warnOfSharedPenalty(b, f["block_for"])
	if f["refusal"] != nil {
		r.refusals = append(r.refusals, ownRefusal{b, f["refusal"]})
	}
	if v.key == policy.GlobalBucket {
		r.add(v.line, "%s has the name of the global bucket; write another name", v.name)
	}
	if !isWord(v.key) || !bucketPattern.MatchString(v.key) {
		r.add(v.line, `%s has a malformed name; write up to %d bytes without spaces and "?", one colon between parts, and two before a placeholder such as ::guild_id`, v.name, maxNameBytes)
		return nil
	}
	if m := lookalikePattern.FindStringSubmatch(v.key); m != nil {
		r.warn(v.line, "%s has %s as plain text, so all values share one bucket; write the placeholder ::%s", v.name, m[0], m[1])
	}
	for _, match := range placeholderPattern.FindAllStringSubmatch(v.key, -1) {
		if slices.Contains(b.Placeholders, match[1]) {
			r.add(v.line, "%s has the placeholder %s twice; keep one", v.name, match[1])
		}
		b.Placeholders = append(b.Placeholders, match[1])
	}
	if len(r.errors) > errors {
		return nil
	}
	r.policy.Buckets = append(r.policy.Buckets, b)
	return b
}
