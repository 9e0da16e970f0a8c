package model

import "time"

// Usage is a row of the usage list.
type Usage struct {
	Bucket       string
	Key          map[string]string
	Used, Limit  int64
	Unlimited    bool
	Starts, Ends time.Time
}

// Usage lists the running periods of reported buckets, with the limits that apply now.
func (w *Weir) Usage() []Usage {
	return w.list(func(b *Bucket, c *count) (*period, limit) {
		p := c.namedAt(w.now)
		if p == nil {
			return nil, limit{}
		}
		return p, limitOf(b, p.last.claim, w.termsOf(b, c.key))
	})
}

// PreviousUsage lists the periods before the running ones, with the limits of their last takes.
func (w *Weir) PreviousUsage() []Usage {
	return w.list(func(b *Bucket, c *count) (*period, limit) {
		p := c.namedBefore(w.now, b)
		if p == nil {
			return nil, limit{}
		}
		runningSince, _ := b.with(p.billingDay, p.zone).around(w.now)
		if running := c.namedAt(w.now); running != nil && running.starts.Equal(p.ends) {
			runningSince = p.ends
		}
		if runningSince.After(p.ends) { // a period without requests lies between them
			return nil, limit{}
		}
		c.unsure = c.unsure || p.isFading(w.now, b) // an edit has lengthened the running period
		return p, p.last.limit
	})
}

func (w *Weir) list(choose func(*Bucket, *count) (*period, limit)) (rows []Usage) {
	for _, c := range w.counts {
		b := w.policy.Bucket(c.bucket)
		if b == nil || !c.belongsTo(b) || !c.isReported(b) {
			continue
		}
		c.checkNames(b, w.now)
		if p, limit := choose(b, c); p != nil && p.listed {
			rows = append(rows, Usage{b.Name, c.key.readable(b), p.takes.sum(), limit.units, limit.unlimited, p.starts, p.ends})
		}
	}
	return rows
}
