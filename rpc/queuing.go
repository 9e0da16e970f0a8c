package rpc

import (
	"slices"

	"weir/leaky"
)

func (e *encoder) queuing(q leaky.Queuing) {
	e.array(3)
	e.uint(uint64(q.Waited))
	e.uint(uint64(q.Length))
	e.flags(q.KeepsPlace)
}

func (d *decoder) queuing() (q leaky.Queuing) {
	d.array("queuing", 3, 3, 1)
	q.Waited = d.duration("waited")
	q.Length = int32(d.uint("queue", leaky.MaxQueue))
	d.flags("flags", &q.KeepsPlace)
	return q
}

// withoutQueuing returns a copy of the request for a server of release 0.22, which has no queues. That server admits or
// refuses each check at once, so its request gets a final answer.
func (r *DecideRequest) withoutQueuing() *DecideRequest {
	plain := *r
	plain.Groups = slices.Clone(r.Groups)
	for i, checks := range plain.Groups {
		if !slices.ContainsFunc(checks, func(c leaky.Check) bool { return c.Queuing != leaky.Queuing{} }) {
			continue
		}
		plain.Groups[i] = slices.Clone(checks)
		for j := range checks {
			plain.Groups[i][j].Queuing = leaky.Queuing{}
		}
	}
	return &plain
}
