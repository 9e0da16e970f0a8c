package replay

import (
	"container/heap"
	"context"
	"net/http"
	"slices"
	"strconv"

	"weir/cluster/txn"
	"weir/internal/english"
	"weir/leaky"
	"weir/policy"
)

// statusVisitorLeft is what nginx logs if the visitor closes the connection before the response.
const statusVisitorLeft = 499

// refund gives units back at the end of a request. If the log has no duration, that is at once.
type refund struct {
	at    int64
	check leaky.Check
}

// isRefunded reports whether refund_on lists a logged status. A 429 never counts, because it may be a limiter's, and then hides
// the application's status. A 499 never counts, because the visitor has left.
func isRefunded(b *policy.Bucket, status int) bool {
	if status == http.StatusTooManyRequests || status == statusVisitorLeft {
		return false
	}
	text := strconv.Itoa(status)
	return slices.Contains(b.RefundOn, text) || slices.Contains(b.RefundOn, text[:1]+"xx")
}

// noteRefunds notes the refunds of the request that has just been allowed.
func (d *decider) noteRefunds(p *plannedEntry) {
	for i, b := range p.plan.Buckets {
		if b.RefundOn == nil {
			continue
		}
		o := &d.txns[0].Outcomes[i]
		if !isRefunded(b, p.status) || o.ShadowRefused {
			continue
		}
		if hasDrained := p.duration >= o.ResetAfter; !hasDrained {
			heap.Push(&d.refunds, refund{p.at + int64(p.duration), p.plan.Checks[i]})
		}
	}
}

// refundUntil makes the refunds of the requests that have ended by then.
func (d *decider) refundUntil(now int64) {
	for len(d.refunds) > 0 && d.refunds[0].at <= now {
		r := heap.Pop(&d.refunds).(refund)
		t := d.txns[0]
		t.Checks, t.Action, d.store.Now = []leaky.Check{r.check}, leaky.Refund, r.at
		d.executor.Run(context.Background(), d.txns[:], txn.Options{})
	}
}

// countStatus counts an allowed request in a bucket with refund_on.
func (c *bucketCounts) countStatus(e *entry) {
	switch {
	case e.status == 0:
		c.noStatus++
	case isRefunded(c.bucket, e.status):
		c.refunded++
		if e.duration == 0 {
			c.refundedAtOnce++
		}
	}
}

func (r *run) warnOfRefunds(c *bucketCounts, name string) {
	byHandler := slices.Contains(c.bucket.RefundOn, "handler")
	onlyByHandler := byHandler && len(c.bucket.RefundOn) == 1
	r.warnIf(byHandler, "%s: the log does not show what handlers refund, so those requests stay counted", name)
	r.warnIf(c.noStatus > 0 && !onlyByHandler, "%s: refunded nothing for %s whose status is missing from the log; see --status-field",
		name, english.Plural(c.noStatus, "request"))
	r.warnIf(c.refunded > 0, "%s: refunded %s by status, which forward auth would not; the suggested limits ignore refunds",
		name, english.Plural(c.refunded, "request"))
	r.warnIf(c.refundedAtOnce > 0, "%s: refunded %s at once, for lack of a duration or of finer times; a node counts each until it ends",
		name, english.Plural(c.refundedAtOnce, "request"))
}

type refundHeap []refund

func (h refundHeap) Len() int           { return len(h) }
func (h refundHeap) Less(i, j int) bool { return h[i].at < h[j].at }
func (h refundHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *refundHeap) Push(r any)        { *h = append(*h, r.(refund)) }

func (h *refundHeap) Pop() any {
	last := len(*h) - 1
	r := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return r
}
