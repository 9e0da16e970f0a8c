package limiter

import (
	"fmt"
	"maps"
	"strconv"
	"time"

	"weir/leaky"
	"weir/policy"
)

// Event says that a count has reached a threshold of its bucket's notify. The JSON names are those of webhooks.
type Event struct {
	ID        string            `json:"-"` // the same on all nodes, and if a count reaches the threshold again
	At        time.Time         `json:"-"`
	Bucket    string            `json:"bucket"`
	Key       map[string]string `json:"key"`       // without e-mail and network addresses
	Threshold int               `json:"threshold"` // percent
	Used      int64             `json:"used"`
	Limit     int64             `json:"limit"`
	Ends      time.Time         `json:"ends"`
}

// notify sends the notices that a request causes.
func (l *Limiter) notify(item *Item) {
	for i := range item.plan.Periods {
		if s := &item.plan.Periods[i]; item.plan.Buckets[s.At].Notify != nil && item.counts() {
			l.notifyOfPeriod(item, s)
		}
	}
}

// notifyOfPeriod sends a notice for each threshold that the item has taken a period's count to. The holder decides in order, so
// one request does that.
func (l *Limiter) notifyOfPeriod(item *Item, s *policy.PeriodStep) {
	t, c := &item.txn, &item.plan.Checks[s.At]
	if o := &t.Outcomes[s.At]; o.Computed() && o.Allowed && !o.ShadowRefused && (t.Action != leaky.TakeAll || !t.Refused()) {
		after := used(&c.Rule, o)
		l.notifyBetween(item, s, after-c.Cost, after)
	}
	for _, u := range t.Undone { // later takes have seen the count above the threshold, and keep it there
		if u.At == s.At {
			l.notifyBetween(item, s, c.Rule.Limit()-u.Before, min(c.Rule.Limit()-u.Before+c.Cost, c.Rule.Limit()-u.After))
		}
	}
}

func (l *Limiter) notifyBetween(item *Item, s *policy.PeriodStep, before, after int64) {
	b, c := item.plan.Buckets[s.At], &item.plan.Checks[s.At]
	for _, percent := range b.Notify {
		limit := c.Rule.Limit()
		if threshold := threshold(limit, percent); limit == 0 || before >= threshold || after < threshold {
			continue
		}
		id := l.keys.Values(policy.Entry{Key: "notice", Value: fmt.Sprint(c.Fingerprint, percent, limit)})
		e := Event{
			ID: fmt.Sprintf("evt_%016x", id), At: item.plan.Now, Bucket: b.Name, Key: maps.Collect(s.ReadableKey(b, item.Request).All()),
			Threshold: percent, Used: after, Limit: limit, Ends: s.End.UTC(),
		}
		item.Decision.Effects = append(item.Decision.Effects, "notify:"+b.Name+":"+strconv.Itoa(percent))
		attributes := []any{"bucket", b.Name, "threshold", percent, "used", after, "limit", limit, "event", e.ID}
		if b.Report { // otherwise a param may be a secret
			attributes = append(attributes, "key", e.Key)
		}
		l.log.Info("a count has reached a threshold", attributes...)
		if l.notified != nil {
			l.notified(e)
		}
	}
}

// threshold returns the lowest count that is at least a percentage of the limit.
func threshold(limit int64, percent int) int64 { return (limit*int64(percent) + 99) / 100 }
