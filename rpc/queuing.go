package rpc

import "weir/leaky"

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
