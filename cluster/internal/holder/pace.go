package holder

import "weir/leaky"

// NeedsPace reports whether the check's count needs a pace word that is missing, about to expire, or belongs to another limit.
// The pace word of a count with a burst remembers the rate at which its units were spent, see [leaky.Check.Pace].
func (p *Partition) NeedsPace(check *leaky.Check, at int64) bool {
	return check.HasPace() && !check.Rule.KeepsPace(p.table.Get(check.Pace()), at)
}

// KeepPace converts the check's count to the pace of its rule, and stores that pace, if NeedsPace is true. An empty count gets no
// pace word, which would take capacity that no decision has granted. So call KeepPace both before and after a decision. No other
// decision may run at the same time.
func (p *Partition) KeepPace(check *leaky.Check, at int64) {
	if !p.NeedsPace(check, at) || check.Rule.Bans() {
		return
	}
	w, pace := p.table.Get(check.Fingerprint), p.table.Get(check.Pace())
	if leaky.Expired(w, at) {
		p.empty(check.Pace(), at)
		return
	}
	p.table.Set(check.Fingerprint, check.Rule.AtOwnPace(w, pace, at), at)
	p.table.Set(check.Pace(), check.Rule.NextPace(pace, at), at)
	p.change(check.Fingerprint, 0, true)
	p.change(check.Pace(), 0, true)
}

// TryPace converts the count like KeepPace, but only until undo is called. So a peek under another limit changes nothing.
func (p *Partition) TryPace(check *leaky.Check, at int64) (undo func()) {
	if !p.NeedsPace(check, at) {
		return func() {}
	}
	w := p.table.Get(check.Fingerprint)
	p.table.Set(check.Fingerprint, check.Rule.AtOwnPace(w, p.table.Get(check.Pace()), at), at)
	return func() { p.table.Set(check.Fingerprint, w, at) }
}
