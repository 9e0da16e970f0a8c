package file

import (
	"slices"
	"strings"

	"weir/policy"
)

const maxKeyParts = 4

// These are the parts that keys can have besides params.NAME.
var (
	bucketParts = []policy.KeyPart{
		policy.KeyCaller, policy.KeyAccount, policy.KeyApplication, policy.KeyAnonymous,
		policy.KeyIP, policy.KeyIP64, policy.KeySubnet, policy.KeyEmail, policy.KeyRoute,
	}
	ruleParts = []policy.KeyPart{
		policy.KeyAccount, policy.KeyEmail, policy.KeyIP64, policy.KeyIP, policy.KeySubnet, policy.KeyTicket,
		policy.KeyChannel, policy.KeyGuild, policy.KeyMessage, policy.KeyReporter, policy.KeyPhone, policy.KeyCode,
	}
)

// key reads one part of a key, or a list of them. The parts are nil only if the field is missing.
func (r *reader) key(v *value, least int, known []policy.KeyPart) (parts []policy.KeyPart, params []string) {
	if v == nil {
		return nil, nil
	}
	parts, items := []policy.KeyPart{}, []*value{v}
	if v.kind == list {
		items = r.items(v, "part", "[account]")
	}
	if len(items) < least || len(items) > maxKeyParts {
		r.addError(v.line, "%s has %d parts; write %d to %d", v.name, len(items), least, maxKeyParts)
		return parts, nil
	}
	var words []string
	for _, part := range known {
		words = append(words, part.String())
	}
	for i, item := range items {
		param, isParam := strings.CutPrefix(item.text, "params.")
		switch at := slices.Index(words, item.text); {
		case at < 0 && !(isParam && isName(param)):
			r.addWrongValue(item, "one or a list of "+strings.Join(words, ", ")+", params.NAME")
		case slices.ContainsFunc(items[:i], func(earlier *value) bool { return earlier.text == item.text }):
			r.addError(item.line, "%s has %s twice; keep one", v.name, item.text)
		case isParam:
			parts, params = append(parts, policy.KeyParam), append(params, param)
		default:
			parts = append(parts, known[at])
		}
	}
	return parts, params
}

// bucketKey reads the fields that define whom a bucket counts separately.
func (r *reader) bucketKey(b *policy.Bucket, v *value, f fields) {
	b.Key, b.KeyParams = r.key(f["key"], 0, bucketParts)
	b.KeyedBy = choice(r, f["keyed_by"], policy.ByCaller, policy.ByEmail)
	b.Optional = r.boolean(f["optional"], false)
	b.Scope = choice(r, f["scope"], policy.ScopeUser, policy.ScopeShared)
	report := r.addError
	if b.Key == nil {
		report = r.warn // A file from before the field key existed must stay valid.
		r.forbid(f, "buckets with a key", "optional")
	} else {
		r.forbid(f, "buckets without a key", "keyed_by")
	}
	if b.Scope == policy.ScopeShared && slices.Contains(b.Parts(), policy.KeyCaller) {
		report(f["scope"].line, "%s counts each caller separately, and scope: shared only changes a header; to share it, write a key without caller, such as key: [params.org]", v.name)
	}
	r.warnOfWholeAddresses(b.Key, v, f)
}

// warnOfWholeAddresses warns of a bucket or a rule whose key has the part ip.
func (r *reader) warnOfWholeAddresses(key []policy.KeyPart, v *value, f fields) {
	if slices.Contains(key, policy.KeyIP) {
		r.warn(f["key"].line, "%s counts whole addresses, and one IPv6 client has billions; write ip64, which is the same for IPv4", v.name)
	}
}
