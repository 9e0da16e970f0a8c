package limiter

import (
	"net/http"
	"slices"
	"time"

	"weir/cluster"
	"weir/leaky"
	"weir/policy"
)

// conclude writes the decision that the results amount to.
func (l *Limiter) conclude(item *Item, g cluster.GroupResult, p *inForce) {
	d, plan := &item.Decision, &item.plan
	text := func(key string) string {
		return l.texts.in(item.Request.Locale, item.Request.AcceptLanguage).plain[key]
	}
	d.Degraded = g.Degraded
	if plan.Forbidden {
		d.Status, d.Reason = http.StatusForbidden, ReasonNoIdentity
		d.Body = append(appendRefusal(d.Body, codeForbidden, text(messageForbidden)), '}')
		return
	}
	for i, r := range g.Results {
		d.add(plan.Buckets[i].Name, plan.Checks[i].Rule.Limit(), r).Shadow = plan.Buckets[i].Shadow
	}
	refused := slices.IndexFunc(g.Results, func(r leaky.Result) bool { return !r.Allowed })
	remaining := plan.Checks[len(g.Results):]
	switch {
	case item.blocked > 0:
		d.refuse(ReasonBlocked, text(messageRateLimited), ceilMillis(item.blocked))
		if item.Takes() {
			l.blocked.Add(1)
		}
		return
	case refused >= 0 && g.Results[refused].NoRoom:
		d.refuse(ReasonFull, text(messageRateLimited), uncomputedWait)
	case refused >= 0:
		l.refuseByBucket(d, item, refused, text(messageRateLimited))
	case p.OnUnreachable == policy.UnreachableRefuse && !item.action.Adjusts() && slices.ContainsFunc(remaining, canRefuse):
		d.refuse(ReasonUnreachable, text(messageRateLimited), uncomputedWait)
	case plan.SuccessHeaders:
		l.describeLastRouteBucket(d, plan)
	}
	d.appendFields(p.Fields, plan, g.Results)
}

// canRefuse reports whether a full bucket would refuse the check.
func canRefuse(c leaky.Check) bool { return !c.Shadow && c.Cost > 0 }

// retryAfter returns the wait that a refused client is asked for. No wait helps a cost above the limit.
// Such a client gets one window, like a banned one, so that it does not retry in a loop.
func retryAfter(rule leaky.Rule, r leaky.Result) time.Duration {
	if r.Never {
		return rule.Window()
	}
	return r.RetryAfter
}

// refuseByBucket writes the refusal of the bucket at that index of the plan.
func (l *Limiter) refuseByBucket(d *Decision, item *Item, at int, message string) {
	b, r := item.plan.Buckets[at], d.Results[at]
	r.Remaining = 0 // in the header; some units may be left, but not enough for this request
	wait := ceilMillis(retryAfter(b.Rule, r.Result))
	global := b.Scope == policy.ScopeGlobal
	d.Status, d.Reason = http.StatusTooManyRequests, ReasonBucket
	d.Headers = append(d.Headers, Header{"Retry-After", wait.wholeSeconds()}, Header{"X-RateLimit-Scope", b.Scope.String()})
	if global {
		d.Reason = ReasonGlobal
		d.Headers = append(d.Headers, Header{"X-RateLimit-Global", "true"})
		if item.plan.RevokeSession && item.Takes() {
			d.Effects = []string{effectRevokeSession}
		}
	} else {
		d.Headers = l.bucketHeaders(d.Headers, b, &r)
	}
	d.Body = appendRateLimited(d.Body, codeRateLimited, message, global, wait)
}

// describeLastRouteBucket adds the headers of an allowed request. They describe the last
// enforced route bucket, never one that is keyed by an e-mail address.
func (l *Limiter) describeLastRouteBucket(d *Decision, plan *policy.Plan) {
	for i := len(d.Results) - 1; i >= 0; i-- {
		if b := plan.Buckets[i]; b.Scope != policy.ScopeGlobal && b.KeyedBy == policy.ByCaller && !b.Shadow {
			d.Headers = l.bucketHeaders(d.Headers, b, &d.Results[i])
			return
		}
	}
}

func (l *Limiter) bucketHeaders(dst []Header, b *policy.Bucket, r *Result) []Header {
	return append(l.stateHeaders(dst, r), Header{"X-RateLimit-Bucket", b.ID})
}
