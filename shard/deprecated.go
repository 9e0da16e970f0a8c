package shard

import "weir/leaky"

// Take decides the check at now and stores the new word.
//
// Deprecated: Use [Table.Apply].
func (t *Table) Take(c *leaky.Check, now int64) leaky.Result {
	return t.Apply(leaky.Take, c, now, ignoreChange)
}

// Peek returns the result that Take would, and changes nothing.
//
// Deprecated: Use [Table.Apply].
func (t *Table) Peek(c *leaky.Check, now int64) leaky.Result {
	return t.Apply(leaky.Peek, c, now, ignoreChange)
}

// Charge adds the check's cost to its bucket, whatever the bucket holds.
//
// Deprecated: Use [Table.Apply].
func (t *Table) Charge(c *leaky.Check, now int64) leaky.Result {
	return t.Apply(leaky.Charge, c, now, ignoreChange)
}

// Refund gives the check's cost back to its bucket.
//
// Deprecated: Use [Table.Apply].
func (t *Table) Refund(c *leaky.Check, now int64) leaky.Result {
	return t.Apply(leaky.Refund, c, now, ignoreChange)
}

// Reset empties the check's bucket.
//
// Deprecated: Use [Table.Apply].
func (t *Table) Reset(c *leaky.Check, now int64) leaky.Result {
	return t.Apply(leaky.Reset, c, now, ignoreChange)
}

// ApplySlots applies an action to a bucket of [leaky.Slots].
//
// Deprecated: Use [Table.Apply].
func (t *Table) ApplySlots(action leaky.Action, c *leaky.Check, now int64, changed func(fingerprint uint64)) leaky.Result {
	return t.Apply(action, c, now, changed)
}

// ApplySpan applies an action to a bucket of [leaky.Fixed] or [leaky.Rolling], or for a check that [leaky.Check.Queues].
//
// Deprecated: Use [Table.Apply].
func (t *Table) ApplySpan(action leaky.Action, c *leaky.Check, now int64, changed func(fingerprint uint64)) leaky.Result {
	return t.Apply(action, c, now, changed)
}
