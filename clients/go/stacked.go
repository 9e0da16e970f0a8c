package weir

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
)

// question is what one Limit or Acquire has asked weir. The client keeps it to warn if a request counts twice. It cannot prevent
// that: a handler may dispatch the parts of a batch with its own context, and those look like a request that passes a second
// limit, but must count.
type question struct {
	request Request
	// method and path are as the limit has seen them. They are empty if Acquire got none.
	method, path string

	recounted atomic.Bool // recounted is set if an inner limit has seen another method.

	readAhead *readAhead // readAhead is nil unless the request has waited for a slot with a body of HTTP/2.
}

// compareWithOuter warns if an outer limit has counted the same request and caller in one of the permit's buckets.
func (c *Client) compareWithOuter(p *Permit) {
	for outer := p.outer; outer != nil; outer = outer.outer {
		if outer.question == nil || !outer.question.hasTargetOf(p.question) {
			continue
		}
		if p.question.method != "" && p.question.method != outer.question.method {
			outer.question.recounted.Store(true)
		}
		if !hasSameKeys(&outer.question.request, &p.question.request) {
			continue
		}
		if name := commonBucket(outer.decision.Buckets, p.decision.Buckets); name != "" && c.doubleCounts.add(name) {
			c.log.Warn("a request has passed two limits, and counts twice in a bucket; remove one, or give their routes different buckets",
				"bucket", name)
		}
	}
}

// hasTargetOf reports whether an inner limit seems to ask about the same request. Its path may have lost a prefix.
func (q *question) hasTargetOf(inner *question) bool {
	if inner.path != "" {
		return strings.HasSuffix(q.path, inner.path)
	}
	return inner.request.Route != "" && inner.request.Route == q.request.Route
}

// hasSameKeys reports whether two requests have the same caller, e-mail address and params. It ignores a param that only one
// request has, because weir may have read it from the other's path.
func hasSameKeys(a, b *Request) bool {
	for name, value := range a.Params {
		if other, ok := b.Params[name]; ok && other != value {
			return false
		}
	}
	keysOf := func(r *Request) [5]string {
		return [...]string{r.Caller.Account, string(r.Caller.Credential), r.Caller.Application, r.Caller.IP, r.Email}
	}
	return keysOf(a) == keysOf(b)
}

// commonBucket returns the name of a bucket in both lists, or "". It ignores the global bucket unless that is the only one,
// because routes with different buckets may have {global: 0}, which a decision does not show.
func commonBucket(outer, inner []Bucket) string {
	hasSeveral := len(outer) > 1 || len(inner) > 1
	for _, a := range outer {
		if a.Bucket == "global" && hasSeveral {
			continue
		}
		if slices.ContainsFunc(inner, func(b Bucket) bool { return b.Bucket == a.Bucket }) {
			return a.Bucket
		}
	}
	return ""
}

// waitsForOuter reports whether a request would wait in a bucket in which an outer limit holds a slot for it. Such requests
// could hold all slots, and wait for each other. An answer with a place names no bucket, so this takes a peek.
func (c *Client) waitsForOuter(ctx context.Context, p *Permit) bool {
	var held []Bucket
	for outer := p.outer; outer != nil; outer = outer.outer {
		if outer.decision.Hold != "" {
			held = append(held, outer.decision.Buckets...)
		}
	}
	if len(held) == 0 {
		return false
	}
	peek := p.question.request
	peek.Action = Peek
	peek.CanWait = false
	var seen Decision
	if err := c.decideInto(ctx, &peek, &ask{isTentative: true}, &seen); err != nil {
		return false
	}
	return slices.ContainsFunc(seen.Buckets, func(full Bucket) bool {
		return !full.Allowed && slices.ContainsFunc(held, func(b Bucket) bool { return b.Bucket == full.Bucket })
	})
}

// warnIfOverridden warns if a request was served with a method that no limit has seen. Routers may serve HEAD as GET.
func (c *Client) warnIfOverridden(q *question, method string) {
	if method == q.method || q.method == http.MethodHead || q.recounted.Load() {
		return
	}
	c.warnOfMethod.Do(func() {
		c.log.Warn("a request's method has changed after the limit, so its route's limit may be evaded; " +
			"put middleware that changes the method or path around Limit")
	})
}
