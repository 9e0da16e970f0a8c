package model

// undo applies a refund with receipts: each count that the policy still has gets back what the take has spent. In a
// window, that is a share of the take's limit.
func (w *Weir) undo(r *Request) Decision {
	var checks []*check
	for _, receipt := range r.Receipts {
		take := w.receipts[receipt]
		b := w.policy.Bucket(take.count.bucket)
		if b == nil || !take.count.belongsTo(b) || b.skipsAccount(r) {
			continue
		}
		c := w.newCheck(b, take.count.key, r, take.cost)
		switch {
		case b.Kind == Window:
			hasOtherWindow := c.limit.drains != take.limit.drains
			c.limit = take.limit
			if hasOtherWindow && !c.count.level.isEmpty(w.now) { // the share stays where it is
				c.limit.drains = c.count.level.drains
			}
		case c.bans():
			c.limit.units = max(take.brought.units, 1)
		case b.Kind != Period: // the refund does not skip the bucket, so its answer shows a penalty
			c.limit.unlimited = false
		}
		checks = append(checks, c)
	}
	return w.correct(checks, r)
}
