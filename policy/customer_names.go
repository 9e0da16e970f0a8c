package policy

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// cutMark is in each value that [shortened] has cut.
const cutMark = "…"

// shortened returns a param's value for a name. Only a path can bring one above maxValue, which could exceed the size of
// a record. Its end becomes a hash, so that it stays apart from other customers. The count's key has the whole value.
func shortened(value string) string {
	if len(value) <= maxValue {
		return value
	}
	hash := sha256.Sum256([]byte(value))
	end := fmt.Sprintf("%s%x", cutMark, hash[:8])
	return strings.ToValidUTF8(value[:maxValue-len(end)], "") + end
}

var shortenedEnd = regexp.MustCompile(cutMark + `[0-9a-f]{16}$`)

// IsShortened reports whether a param's value looks like the name of a longer one, which a path can bring.
func (p *Policy) IsShortened(param, value string) bool {
	isFull := maxValue-utf8.UTFMax < len(value) && len(value) <= maxValue
	isInPath := func(r *Route) bool { return r.HasParam(param) }
	if !isFull || !shortenedEnd.MatchString(value) {
		return false
	}
	for ns := range p.Namespaces() {
		if slices.ContainsFunc(ns.Routes, isInPath) {
			return true
		}
	}
	return false
}

// NameChecker returns a function that reports whether requests can reach a counter that has a name. They cannot if a node
// with another hash key has written the name: records outlast a change of the secret, but counts do not. The function
// hashes the readable key again, and accepts a counter whose key is not whole. It is not safe for concurrent use.
func (p *Policy) NameChecker(keys Keys) func(Counter) bool {
	var credential string
	req := &Request{Caller: Caller{Credential: &credential}}
	plan := &Plan{Params: Params{}}
	planner := planner{policy: p, plan: plan, keys: keys, req: req}
	buffer := make([]byte, 0, 4*maxValue)
	return func(c Counter) bool {
		b, n, readable := c.Bucket, c.Name, c.Key
		if strings.Contains(string(readable), cutMark) {
			return true
		}
		for _, name := range b.KeyParams {
			plan.Params[name] = readable.Value(PartOf(name))
		}
		if len(b.Parts()) > len(b.KeyParams) {
			req.Caller.Account = readable.Value(partAccount)
			req.Caller.Application = readable.Value(partApplication)
			credential = readable.Value(partCredential)
			plan.Route = readable.Value(partRoute)
			if len(plan.Route) == maxValue { // it may have been cut
				return true
			}
		}
		caller := buffer
		if b.ofCaller && req.Caller.Account != "" {
			caller = req.Caller.appendCaller(buffer, netip.Addr{}, 0)
		}
		key, first, missing := planner.appendKey(caller[len(caller):], b, caller)
		if missing != "" {
			return true
		}
		if len(b.Placeholders) > 0 { // the readable key does not say which of them the request has filled
			return uint32(keys.hashSubject(key[:first])%keys.partitions) == n.Fields().Partition
		}
		isInvented := n.Fingerprint()&1 == 1
		return keys.fingerprint(appendBucket(key, b, b.ordinary.keyWindow, nil, nil), isInvented) == n.Fingerprint()
	}
}

// IsShared reports whether a counter that has a name is the one for everybody: its bucket has an empty key, and no placeholder
// is filled. An empty readable key does not say that, because a name from before the bucket was reported has one, too.
func (c *Counter) IsShared(keys Keys) bool {
	b := c.Bucket
	if len(b.Parts()) > 0 {
		return false
	}
	key, _, _ := new(planner).appendKey(nil, b, nil)
	isInvented := c.Name.Fingerprint()&1 == 1
	return keys.fingerprint(appendBucket(key, b, b.ordinary.keyWindow, nil, nil), isInvented) == c.Name.Fingerprint()
}
