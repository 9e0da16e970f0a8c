package customers

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"weir/internal/clientip"
	"weir/leaky"
	"weir/limiter/engine"
	"weir/policy"
)

// Refused is a request that has just been refused. The log copies what it keeps, so the request's strings may
// change after [Service.NoteRefusal].
type Refused struct {
	Reason    engine.Reason
	Namespace string // Namespace is that of the request. It is empty for the default one.
	Route     string
	// Unlisted is a route that the policy does not list, with * in place of possible IDs and secrets. It replaces Route unless it
	// is empty.
	Unlisted []byte
	// Credential is the kind of the account's credential, such as session. It is empty without an account, and for operations.
	Credential string
	// From has the account and the address of the caller. It is empty, but not nil, for checks and descriptors.
	From   *policy.Caller
	Caller uint64 // Caller is the hash of From, which covers account, credential and application. The log computes it if it is 0.

	// These fields are set only if a bucket has refused.
	Bucket   string
	OfPolicy *policy.Bucket // OfPolicy is the policy's bucket. It is nil for operations, checks and descriptors.
	Check    *leaky.Check   // Check is the check that has refused. The log peeks with it later, to see whether it still refuses.
	Chosen   PeriodChoice   // Chosen has the request's time, billing day and plan, from which that peek gets its period and limit.
	OwnLimit bool           // OwnLimit is true if the bucket is not in the policy, and the request has brought its limit.
	Values   []policy.Entry // Values has the values in the bucket's key, besides the caller.

	// Params has the values of the placeholders in the name of OfPolicy. They may be secrets, so they stay hashes.
	Params policy.Params

	// BlockedAmong has the params of the request if an operator has blocked one of them.
	BlockedAmong policy.Params

	showsAccount bool   // showsAccount is true if the entry may keep the account in clear text.
	blockedBy    uint64 // blockedBy is the hash of the blocked param in BlockedAmong, or 0.
	// parts has the kinds of the key's parts, which show whether it counts by address. It is nil for checks and descriptors, whose
	// Values then stay hashes.
	parts []policy.KeyPart
}

// PeriodChoice has the facts that determined the period and the limit of a refused request, so that weir can later work out whether
// it would still be refused.
type PeriodChoice struct {
	At         int64        // At is the time of the request, in Unix seconds.
	BillingDay int          // BillingDay is the day on which the request said that monthly periods start, or 0.
	Claim      policy.Claim // Claim is the plan or the limit that the request stated for the bucket.

	// Key is the fingerprint of the period's counter, by which the record of the customer's present plan is found. Key and Ends are
	// set only if the period has a name, which is such a record.
	Key uint64
	// Ends is the end of the customer's own period, in Unix seconds. The refusal log needs it to know how long a refusal still
	// holds.
	Ends int64
}

// SetKey notes the key of a bucket or an operation's rule, and the params that it names.
func (r *Refused) SetKey(parts []policy.KeyPart, names []string, params policy.Params) {
	r.parts = parts
	for _, name := range names {
		r.Values = append(r.Values, policy.Entry{Key: name, Value: params[name]})
	}
}

// NoteRefusal adds a request to the refusal log, and returns the Params of its [Refusal].
func (sv *Service) NoteRefusal(r *Refused) string {
	if r.BlockedAmong != nil {
		r.blockedBy = sv.blockingParam(r.BlockedAmong)
	}
	r.showsAccount = sv.ShowsAccounts.Load()
	r.dropNeedless(sv.engine.Policy())
	return sv.refusals.add(r, sv.engine.Now(), sv.engine.Policy(), sv.engine.Keys)
}

// dropNeedless removes the placeholders from Params that must not become values of the log entry. A placeholder that the route's
// path lacks is no part of the count. For a placeholder that is also in the key, overrides would apply twice.
func (r *Refused) dropNeedless(p *policy.Policy) {
	if r.OfPolicy == nil {
		return
	}
	for _, name := range r.OfPolicy.Placeholders {
		if !r.fills(p, name) || slices.Contains(r.OfPolicy.KeyParams, name) {
			r.Params = maps.Clone(r.Params) // The map belongs to the request.
			delete(r.Params, name)
		}
	}
}

// fills reports whether the request names its buckets, or has the placeholder in the path of its route.
func (r *Refused) fills(p *policy.Policy, placeholder string) bool {
	if r.Route == "" {
		return true
	}
	ns, err := p.In(r.Namespace)
	if err != nil {
		return false
	}
	route, ok := ns.Route(r.Route)
	return ok && route.HasParam(placeholder)
}

// params returns the key's values in the form of a URL's query, for [Refusal].Params. It returns "" if they are long, if one
// may be an e-mail address, or if they are those of a check or a descriptor.
func (r *Refused) params() string {
	var pairs []string
	for _, v := range r.Values {
		if r.parts == nil || len(v.Value) > maxParams || strings.Contains(v.Value, "@") {
			return ""
		}
		pairs = append(pairs, escape(v.Key)+"="+escape(v.Value))
	}
	if text := strings.Join(pairs, "&"); len(text) <= maxParams {
		return text
	}
	return ""
}

// escape encodes a text for a URL's query, but leaves the letters of all scripts as they are. Their codes would take three times
// the space.
func escape(text string) string {
	var b strings.Builder
	for text != "" {
		c, size := utf8.DecodeRuneInString(text)
		if unicode.In(c, unicode.Letter, unicode.Digit, unicode.Mark) {
			b.WriteRune(c)
		} else {
			b.WriteString(strings.Replace(url.QueryEscape(text[:size]), "+", "%20", 1))
		}
		text = text[size:]
	}
	return b.String()
}

// newEntry returns the log entry that begins with this request.
func (r *Refused) newEntry(at time.Time, rules *policy.Policy, keys policy.Keys) logEntry {
	ip := clientip.Canonical(r.From.IP)
	if len(ip) > maxAddress {
		ip = ""
	}
	var values []uint64
	for _, v := range r.Values[:min(len(r.Values), maxValues)] {
		values = append(values, keys.Values(v))
	}
	if r.OfPolicy != nil {
		for _, name := range r.OfPolicy.Placeholders {
			if value := r.Params[name]; value != "" {
				values = append(values, keys.Values(policy.Entry{Key: name, Value: value}))
			}
		}
	}
	var address uint64
	if slices.ContainsFunc(r.parts, func(p policy.KeyPart) bool { return p == policy.KeyIP || p == policy.KeyIP64 || p == policy.KeySubnet }) {
		address = rules.AccountHash(keys, &policy.Caller{IP: ip})
	}
	var account string
	if r.showsAccount {
		account = strings.Clone(strings.ToValidUTF8(r.From.Account, "\ufffd"))
	}
	wider := keys.GroupHash(r.From)
	owner := rules.AccountHash(keys, r.From)
	return logEntry{caller: r.Caller, address: address, wider: wider, values: values, owner: owner, Refusal: Refusal{
		Reason: r.Reason, Bucket: r.Bucket, Route: strings.Clone(cmp.Or(string(r.Unlisted), r.Route)), IP: strings.Clone(ip), First: at,
		Credential: strings.Clone(r.Credential), Application: strings.Clone(r.From.Application), Params: r.params(), Account: account,
		Namespace: r.Namespace,
	}}
}
