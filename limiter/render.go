package limiter

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// render writes the decision about a request. refusal is the index of the bucket that refuses, or -1.
func (l *Limiter) render(p *inForce, f *formatter, item *Item, refusal int) {
	d, plan, outcomes := &item.Decision, &item.plan, upTo(&item.txn, refusal)
	text := func(key string) string {
		return l.texts.in(item.Request.Locale, item.Request.AcceptLanguage).plain[key]
	}
	if d.Degraded = item.txn.Degraded; d.Degraded {
		d.Taken = item.txn.Taken()
	}
	if plan.Extended && item.Takes() {
		d.Receipt = l.receipt(&item.txn, item.now)
	}
	for i := range outcomes {
		d.add(plan.Buckets[i].Name, &plan.Checks[i], &outcomes[i])
	}
	if plan.Forbidden {
		d.Status, d.Reason = http.StatusForbidden, ReasonNoIdentity
		d.Body = append(appendRefusal(d.Body, codeForbidden, text(messageForbidden)), '}')
		return
	}
	var wait millis
	var message string
	if item.blocked > 0 {
		refusal = -1 // whatever the buckets of a peek say
	}
	if item.blocked > 0 || refusal >= 0 {
		message = text(messageRateLimited)
		wait = l.refuse(item, refusal, message)
		if refusal >= 0 && plan.Buckets[refusal].Status != 0 {
			d.Status = plan.Buckets[refusal].Status
		} else if p.Response != nil {
			d.Status = cmp.Or(p.Response.Status, d.Status)
		}
	} else if plan.SuccessHeaders && (p.Response == nil || !p.Response.Always && p.Response.Headers == nil) {
		l.describeLastRouteBucket(d, plan, outcomes)
	}
	if p.Response != nil {
		l.format(f, p.Response, item, refusal, wait, message)
	}
	if p.Fields != policy.FieldsNone && (d.Allowed() || refusal >= 0 && outcomes[refusal].Computed()) {
		d.appendFields(p.Fields, plan, outcomes, refusal)
	}
}

// refuse writes the default refusal of the bucket at that index, or of a block, and returns its wait.
func (l *Limiter) refuse(item *Item, at int, message string) millis {
	reason, wait := reasonOf(&item.txn, at), uncomputedWait
	if reason == ReasonBucket || reason == ReasonConcurrency {
		return l.refuseByBucket(&item.Decision, item, at, message)
	}
	if at < 0 {
		reason, wait = ReasonBlocked, ceilMillis(item.blocked)
	}
	item.Decision.refuse(reason, message, wait)
	return wait
}

// retryAfter returns the wait that a refused client is asked for. No wait helps a cost above the limit.
// Such a client gets one window, like a banned one, so that it does not retry in a loop.
func retryAfter(rule leaky.Rule, r leaky.Result) time.Duration {
	if r.Never && rule.Kind() == leaky.Period {
		return r.ResetAfter
	}
	if r.Never {
		return rule.Window()
	}
	return r.RetryAfter
}

// refuseByBucket writes the refusal of the bucket at that index of the plan.
func (l *Limiter) refuseByBucket(d *Decision, item *Item, at int, message string) millis {
	b, r := item.plan.Buckets[at], item.txn.Outcomes[at].Result
	r.Remaining = 0 // in the header; some units may be left, but not enough for this request
	wait := ceilMillis(retryAfter(b.Rule, r))
	global := b.Scope == policy.ScopeGlobal
	d.Status, d.Reason = http.StatusTooManyRequests, reasonOf(&item.txn, at)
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
	return wait
}

// describeLastRouteBucket adds the headers of an allowed request. They describe the last
// enforced route bucket, never one that is keyed by an e-mail address.
func (l *Limiter) describeLastRouteBucket(d *Decision, plan *policy.Plan, outcomes []txn.Outcome) {
	for i, o := range slices.Backward(outcomes) {
		if b := plan.Buckets[i]; b.Scope != policy.ScopeGlobal && !slices.Contains(b.Parts(), policy.KeyEmail) && !b.Shadow && o.Answered() {
			d.Headers = l.bucketHeaders(d.Headers, plan, i, o.Result)
			return
		}
	}
}

func (l *Limiter) bucketHeaders(dst []Header, plan *policy.Plan, at int, r leaky.Result) []Header {
	return append(l.stateHeaders(dst, plan.Checks[at].Rule.Limit(), r), Header{"X-RateLimit-Bucket", plan.Buckets[at].ID})
}
