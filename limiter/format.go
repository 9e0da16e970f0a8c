package limiter

import (
	"math/bits"
	"slices"
	"strings"

	"weir/internal/response"
	"weir/internal/txn"
)

// formatter applies the section response of a policy. Its memory serves one decision after another.
type formatter struct {
	response.Facts
	text []byte // values of the headers, one after another
	ends []int  // of each
}

// format changes a decision to the policy's format. The wait and the message are those of a refusal.
func (l *Limiter) format(f *formatter, to *response.Format, item *Item, refusal int, wait millis, message string) {
	d, main := &item.Decision, refusal
	if d.Allowed() {
		main = tightest(item)
	} else if main >= 0 && !item.txn.Outcomes[main].Computed() {
		main = -1
	}
	if to.Always && main >= 0 && (d.Allowed() || d.Reason == ReasonGlobal) { // other refusals have them already
		d.Headers = l.bucketHeaders(d.Headers, &item.plan, main, item.txn.Outcomes[main].Result)
	}
	if to.Headers != nil {
		d.Headers = d.Headers[:min(len(d.Headers), 1)] // a refusal keeps Retry-After
	} else if d.Allowed() {
		return
	}
	f.Now, f.Status, f.RetryAfter, f.Message = item.now, d.Status, wait.duration(), message
	if !item.plan.Extended {
		f.Now = l.now()
	}
	f.collect(item, main)
	d.Headers = f.appendHeaders(d.Headers, to.Headers)
	if d.Allowed() {
		return
	}
	for _, h := range to.RefusalHeaders {
		d.Headers = slices.DeleteFunc(d.Headers, func(other Header) bool { return strings.EqualFold(other.Name, h.Name) })
	}
	d.Headers = f.appendHeaders(d.Headers, to.RefusalHeaders)
	if to.Body != nil {
		d.Body, _ = to.Body.Render(d.Body[:0], &f.Facts)
	}
}

// collect notes the state of the enforced buckets.
func (f *formatter) collect(item *Item, main int) {
	f.Buckets, f.Main = slices.Grow(f.Buckets[:0], len(item.plan.Buckets)), nil
	for i, b := range item.plan.Buckets {
		rule, o := &item.plan.Checks[i].Rule, &item.txn.Outcomes[i]
		if b.Shadow || !o.Computed() {
			continue
		}
		f.Buckets = append(f.Buckets, response.Bucket{
			Name: b.Name, Limit: rule.Limit(), Used: used(rule, o), Remaining: o.Remaining,
			RetryAfter: retryAfter(*rule, o.Result), ResetAfter: o.ResetAfter,
		})
		if i == main {
			f.Main = &f.Buckets[len(f.Buckets)-1]
		}
	}
}

// appendHeaders appends the headers whose placeholders all have a value. They share one allocation.
func (f *formatter) appendHeaders(dst []Header, headers []response.Header) []Header {
	first := len(dst)
	f.text, f.ends = f.text[:0], append(f.ends[:0], 0)
	for _, h := range headers {
		if text, complete := h.Value.Render(f.text, &f.Facts); complete {
			dst, f.text, f.ends = append(dst, Header{Name: h.Name}), text, append(f.ends, len(text))
		}
	}
	values := string(f.text)
	for i := range dst[first:] {
		dst[first+i].Value = values[f.ends[i]:f.ends[i+1]]
	}
	return dst
}

// tightest returns the index of the describable bucket with the smallest share left, or -1.
func tightest(item *Item) int {
	at, checks, outcomes := -1, item.plan.Checks, item.txn.Outcomes
	for i, b := range item.plan.Buckets {
		if isDescribable(b, &outcomes[i]) && (at < 0 || lessShare(outcomes[i].Remaining, checks[i].Rule.Limit(), outcomes[at].Remaining, checks[at].Rule.Limit())) {
			at = i
		}
	}
	return at
}

// lessShare reports whether a/ofA < b/ofB.
func lessShare(a, ofA, b, ofB int64) bool {
	hi, lo := bits.Mul64(uint64(a), uint64(ofB))
	otherHi, otherLo := bits.Mul64(uint64(b), uint64(ofA))
	return hi < otherHi || hi == otherHi && lo < otherLo
}

// longestRefusal returns the index of the bucket that refuses longest, given that of the first refusal.
func longestRefusal(t *txn.Txn, at int) int {
	for i := at + 1; i < len(t.Outcomes); i++ {
		if o := &t.Outcomes[i]; o.Computed() && !o.Allowed && retryAfter(t.Checks[i].Rule, o.Result) > retryAfter(t.Checks[at].Rule, t.Outcomes[at].Result) {
			at = i
		}
	}
	return at
}
