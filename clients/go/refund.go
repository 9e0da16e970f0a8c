package weir

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

// Refundable is a bucket with refund_on in which a take has spent units. A [Permit] gives them back if the request
// ends with one of the Statuses, or if its handler says so.
type Refundable struct {
	Bucket   string   `json:"bucket"`
	Statuses []string `json:"statuses"`          // such as 404, 5xx or handler
	Within   Delay    `json:"within,omitzero"`   // until the units have returned by themselves; 0 for a period
	Receipt  string   `json:"receipt,omitempty"` // opaque, for Request.Receipts; older nodes send none
}

func readRefundable(from *reader) (b Refundable) {
	from.members(false, func(name []byte) {
		switch string(name) {
		case "bucket":
			b.Bucket = from.name()
		case "statuses":
			b.Statuses = make([]string, 0, 2)
			from.array(func() { b.Statuses = append(b.Statuses, from.string()) })
		case "within":
			b.Within = from.delay()
		case "receipt":
			b.Receipt = from.string()
		default:
			from.skip()
		}
	})
	return b
}

// listing returns a test for the buckets that list the status.
func listing(status int) func(Refundable) bool {
	code := strconv.Itoa(status)
	return func(b Refundable) bool {
		if status < 100 || status > 599 {
			return false
		}
		return slices.Contains(b.Statuses, code) || slices.Contains(b.Statuses, code[:1]+"xx")
	}
}

// refund is the part of a [Permit] that can undo its take. A nil refund does nothing.
type refund struct {
	client  *Client
	request Request
	askedAt time.Time

	mu        sync.Mutex // held during a call, so that the response waits for a refund of another goroutine
	visitor   visitor
	buckets   []Refundable // not yet refunded
	hasStatus bool
	isOver    bool // the handler has returned; Echo sends the status of an error only then
}

// refundOf returns nil if the take has nothing to give back.
func (c *Client) refundOf(ctx context.Context, take *Request, d *Decision, askedAt time.Time) *refund {
	if len(d.Refundable) == 0 {
		return nil
	}
	request := take.clone() // a login may change the caller
	request.Action = Refund
	request.Mode = ""
	request.CanWait = false
	request.ReservedAt = d.ReservedAt
	return &refund{client: c, request: request, askedAt: askedAt, visitor: visitor{ctx: ctx}, buckets: slices.Clone(d.Refundable)}
}

// locked calls f with the lock held, unless r is nil.
func (r *refund) locked(f func()) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// giveAll refunds a request that has not reached its handler.
func (r *refund) giveAll() {
	r.locked(func() { r.give(func(Refundable) bool { return true }) })
}

// giveNamed refunds for the handler.
func (r *refund) giveNamed(names []string) (answered bool) {
	r.locked(func() {
		if !r.isOver && !r.visitor.hasLeft() {
			answered = r.give(func(b Refundable) bool { return slices.Contains(names, b.Bucket) })
		}
	})
	return answered
}

// settle refunds the buckets that list the status, if that is the first.
func (r *refund) settle(status int) {
	r.locked(func() {
		if !r.hasStatus && !r.visitor.mayHaveCaused(status) {
			r.give(listing(status))
		}
		r.hasStatus = true
	})
}

// settleTimeout counts the request as a 503, even if it had a status. The server has answered in place of the handler.
func (r *refund) settleTimeout() {
	r.locked(func() { r.hasStatus = false })
	r.settle(http.StatusServiceUnavailable)
}

// finish is settle, and rules out any further refund.
func (r *refund) finish(status int) {
	r.settle(status)
	r.locked(func() { r.buckets = nil })
}

// endHandler notes that the handler has returned.
func (r *refund) endHandler() {
	r.locked(func() {
		r.isOver = true
		if r.visitor.ctx.Err() == nil { // outer middleware may now cancel it, which is no disconnect
			r.visitor.ctx = context.WithoutCancel(r.visitor.ctx)
		}
	})
}

func (r *refund) noteDisconnect() {
	r.locked(func() { r.visitor.disconnected = true })
}

// give refunds the chosen buckets, and reports whether a node has answered. The caller must hold r.mu.
func (r *refund) give(isChosen func(Refundable) bool) bool {
	request := r.request
	for _, b := range r.buckets {
		hasDrained := b.Within.Duration > 0 && time.Since(r.askedAt) >= b.Within.Duration
		if isChosen(b) && !hasDrained {
			request.Undo = append(request.Undo, b.Bucket)
			request.Receipts = append(request.Receipts, b.Receipt)
		}
	}
	if len(request.Undo) == 0 {
		return false
	}
	r.buckets = slices.DeleteFunc(r.buckets, isChosen)
	if slices.Contains(request.Receipts, "") {
		request.Receipts = nil
	}
	ctx := context.WithoutCancel(r.visitor.ctx)
	_, err := r.client.Decide(ctx, request)
	if isUnknownField(err, "receipts") {
		request.Receipts = nil
		_, err = r.client.Decide(ctx, request)
	}
	if err != nil && r.client.lostRefunds.isDue() {
		r.client.log.Warn("a refund has failed, so its request may stay counted", "error", err)
	}
	return err == nil
}
