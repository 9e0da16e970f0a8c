package file

import (
	"weir/leaky"
	"weir/policy"
)

// queue reads how requests wait for the slots of a bucket with hold. It then removes wait from the fields, because the code for
// other buckets would read it as the wait for a turn.
func (r *reader) queue(b *policy.Bucket, f fields) {
	if f["hold"] == nil || f["wait"] == nil {
		r.forbid(f, "buckets with hold and wait", "queue")
		return
	}
	b.SlotWait = r.window(f["wait"])
	b.Queue = max(r.integer(f["queue"], 1, leaky.MaxQueue), 0)
	if v := f["block_for"]; v != nil {
		r.addError(v.line, "%s would punish a request for waiting; remove wait, or move block_for to a bucket with a window", v.name)
	}
	delete(f, "wait")
}
