package limiter

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"weir/policy"
)

// rejections counts the takes that were invalid because they lacked a value for a limit. Its keys come from the policy, so
// callers cannot make it grow.
type rejections struct {
	// counts maps a policy.Lack, which is a limit with the missing field, to the number of such takes, an *atomic.Uint64.
	counts sync.Map
}

// add counts a request that has failed, if it is a take that lacks a value for a limit.
func (r *rejections) add(lack policy.Lack, action string) {
	isTake := action == "" || action == policy.Take.String()
	if lack.Limit == "" || !isTake {
		return
	}
	count, known := r.counts.Load(lack)
	if !known {
		count, _ = r.counts.LoadOrStore(lack, new(atomic.Uint64))
	}
	count.(*atomic.Uint64).Add(1)
}

// Rejected returns how many takes were invalid because they lacked a value for a limit. It leaves out the method OPTIONS,
// because browsers send their preflights without credentials.
func (l *Limiter) Rejected() map[policy.Lack]uint64 {
	all := make(map[policy.Lack]uint64)
	for lack, count := range l.rejections.counts.Range {
		all[lack.(policy.Lack)] = count.(*atomic.Uint64).Load()
	}
	return all
}

// isPreflight reports whether the request has the method OPTIONS.
func (i *Item) isPreflight() bool {
	if i.Target != "" {
		return i.Method == http.MethodOptions
	}
	return i.Request.Method == http.MethodOptions || strings.HasPrefix(i.Request.Route, http.MethodOptions+" ")
}

// isUnlistedMount reports whether a route such as "GET /api/*" falls to "*". The Go middleware asks for such a route if a nested
// mux has no pattern for a request. That request gets 404 in any case, so its rejection is not counted.
func isUnlistedMount(p *policy.Policy, req *policy.Request) bool {
	ns, err := p.In(req.Namespace)
	if err != nil || !strings.HasSuffix(req.Route, "/*") {
		return false
	}
	_, pattern, _ := strings.Cut(req.Route, " ")
	_, isListed := ns.Route(req.Route)
	_, isListedForAny := ns.Route("ANY " + pattern)
	return !isListed && !isListedForAny
}
