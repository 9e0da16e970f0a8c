package limiter

import (
	"net/http"
	"slices"
	"time"

	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// render writes the decision about a request. refusal is the index of the bucket that refuses, or -1.
func (l *Limiter) render(p *inForce, item *Item, refusal int) {
	d, plan, outcomes := &item.Decision, &item.plan, upTo(&item.txn, refusal)
	text := func(key string) string {
		return l.texts.in(item.Request.Locale, item.Request.AcceptLanguage).plain[key]
	}
	if d.Degraded = item.txn.Degraded; d.Degraded {
		d.Taken = item.txn.Taken()
	}
	for i := range outcomes {
		d.add(plan.Buckets[i].Name, &plan.Checks[i], &outcomes[i])
	}
	switch {
	case plan.Forbidden:
		d.Status, d.Reason = http.StatusForbidden, ReasonNoIdentity
		d.Body = append(appendRefusal(d.Body, codeForbidden, text(messageForbidden)), '}')
		return
	case item.blocked > 0:
		d.refuse(ReasonBlocked, text(messageRateLimited), ceilMillis(item.blocked))
		return
	case refusal >= 0 && !outcomes[refusal].Computed():
		d.refuse(reasonOf(outcomes, refusal), text(messageRateLimited), uncomputedWait)
		return
	case refusal >= 0:
		l.refuseByBucket(d, item, refusal, text(messageRateLimited))
	case plan.SuccessHeaders:
		l.describeLastRouteBucket(d, plan, outcomes)
	}
	if p.Fields != policy.FieldsNone {
		d.appendFields(p.Fields, plan, outcomes, refusal)
	}
}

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
	b, r := item.plan.Buckets[at], item.txn.Outcomes[at].Result
	r.Remaining = 0 // in the header; some units may be left, but not enough for this request
	wait := ceilMillis(retryAfter(b.Rule, r))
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
		d.Headers = l.bucketHeaders(d.Headers, &item.plan, at, r)
	}
	d.Body = appendRateLimited(d.Body, codeRateLimited, message, global, wait)
}

// describeLastRouteBucket adds the headers of an allowed request. They describe the last
// enforced route bucket, never one that is keyed by an e-mail address.
func (l *Limiter) describeLastRouteBucket(d *Decision, plan *policy.Plan, outcomes []txn.Outcome) {
	for i, o := range slices.Backward(outcomes) {
		if b := plan.Buckets[i]; b.Scope != policy.ScopeGlobal && b.KeyedBy == policy.ByCaller && !b.Shadow && o.Answered() {
			d.Headers = l.bucketHeaders(d.Headers, plan, i, o.Result)
			return
		}
	}
}

func (l *Limiter) bucketHeaders(dst []Header, plan *policy.Plan, at int, r leaky.Result) []Header {
	return append(l.stateHeaders(dst, plan.Checks[at].Rule.Limit(), r), Header{"X-RateLimit-Bucket", plan.Buckets[at].ID})
}
