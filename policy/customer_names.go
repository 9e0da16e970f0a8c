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

// ellipsis is in each value that [shortened] has cut.
const ellipsis = "…"

// shortened returns a param's value in the form that a name stores. A value from a path can be longer than maxValue, and might
// not fit into a record. The end of such a value becomes a hash, so that different customers stay apart. The count's key has the
// whole value.
func shortened(value string) string {
	if len(value) <= maxValue {
		return value
	}
	hash := sha256.Sum256([]byte(value))
	end := fmt.Sprintf("%s%x", ellipsis, hash[:8])
	return strings.ToValidUTF8(value[:maxValue-len(end)], "") + end
}

var shortenedEnd = regexp.MustCompile(ellipsis + `[0-9a-f]{16}$`)

// IsShortened reports whether a param's value looks like the result of shortening a longer value from a path.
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

// ReachabilityTest returns a function that reports whether requests can still reach a counter that has a name. Records outlast a
// change of the cluster's secret, but counts do not, so a name that was written under another secret leads to no count. The
// function hashes the readable key again, and returns true if that key is incomplete. It is not safe for concurrent use.
func (p *Policy) ReachabilityTest(keys Keys) func(Counter) bool {
	var credential string
	req := &Request{Caller: Caller{Credential: &credential}}
	plan := &Plan{Params: Params{}}
	planner := planner{policy: p, plan: plan, keys: keys, req: req}
	buffer := make([]byte, 0, 4*maxValue)
	return func(c Counter) bool {
		b, n, readable := c.Bucket, c.Name, c.Key
		if strings.Contains(string(readable), ellipsis) {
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
			if len(plan.Route) == maxValue { // The route may have been cut.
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
		if len(b.Placeholders) > 0 { // The readable key does not show which placeholders the request has filled.
			return uint32(keys.hashSubject(key[:first])%keys.partitions) == n.Fields().Partition
		}
		isInvented := n.Fingerprint()&1 == 1
		return keys.fingerprint(appendBucket(key, b, b.ordinary.keyWindow, nil, nil), isInvented) == n.Fingerprint()
	}
}

// IsKeyless reports whether a counter that has a name is the single count of all callers: its bucket has an empty key, and no
// placeholder is filled. An empty readable key does not prove that, because a name from before the bucket was reported has an
// empty key, too.
func (c *Counter) IsKeyless(keys Keys) bool {
	b := c.Bucket
	if len(b.Parts()) > 0 {
		return false
	}
	key, _, _ := new(planner).appendKey(nil, b, nil)
	isInvented := c.Name.Fingerprint()&1 == 1
	return keys.fingerprint(appendBucket(key, b, b.ordinary.keyWindow, nil, nil), isInvented) == c.Name.Fingerprint()
}
