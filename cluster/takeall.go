package cluster

import (
	"context"
	"math"
	"slices"
	"time"

	"weir/leaky"
)

// TakeAll takes the checks of all groups, or none of them, and reports whether it has taken
// them. If not, the results are those of a peek, so they show every bucket.
//
// The holder of a partition takes a group as a whole at one instant. Several groups are
// peeked at first, which answers nearly every refusal. Then TakeAll takes the group with the
// fewest units left, and after that all others at once. It leaves out groups that no node has
// decided, and those with nothing to take. If a group refuses now, because other
// callers were quicker, TakeAll refunds the groups that it has taken.
//
// The order matters when many callers race for the same buckets. Whoever gets the scarcest
// one finds enough in the others. If each began with another bucket, all could end up
// with a part and refund it, and none would be admitted.
//
// # Why a refund admits nothing extra
//
// TakeAll refunds only what a holder has reported as taken. If that holder dies before the
// refund, its backup may not know of the take, and refunds units of other callers. But the
// crash has then lost the take as well, so both together stay within what any crash may
// lose, see package holder. A refund is sent once. Units that a silent node may have taken,
// and those that this node decided alone, stay spent.
//
// While TakeAll held the units, the bucket drained, perhaps until it was empty. After the
// refund it is as full as if later takes had come at the instant of this one. It is never
// emptier than without the call.
func (c *Cluster) TakeAll(ctx context.Context, memory *Memory, groups [][]leaky.Check, opts Options) (results []GroupResult, taken bool) {
	opts.Action = leaky.TakeAll
	if !slices.ContainsFunc(groups, func(g []leaky.Check) bool { return len(g) > 1 }) {
		opts.Action = leaky.Take // the same for a single check, and cheaper
	}
	if len(groups) < 2 {
		results = c.DecideInto(ctx, memory, groups, opts)
		return results, !opts.refused(groups, results)
	}
	peeking := opts
	peeking.Action, peeking.MoreFollows = leaky.Peek, true
	results = c.DecideInto(ctx, memory, groups, peeking)
	if opts.refused(groups, results) {
		return results, false
	}
	if memory.all == nil {
		memory.all = new(takeAllMemory)
	}
	m := memory.all
	m.choose(groups, results)
	first := min(1, len(m.groups))
	m.taken = append(m.taken[:0], c.DecideInto(ctx, &m.rounds[0], m.groups[:first], opts)...)
	if !opts.refused(m.groups, m.taken) {
		m.taken = append(m.taken, c.DecideInto(ctx, &m.rounds[1], m.groups[first:], opts)...)
	}
	return results, c.conclude(ctx, m, results, opts)
}

// takeAllMemory is what TakeAll needs beside the memory of its peek.
type takeAllMemory struct {
	groups  [][]leaky.Check // to take, the scarcest first
	indexes []int           // of these groups in the call
	taken   []GroupResult
	rounds  [2]Memory
}

// choose chooses the groups to take. The first is the one that admits the fewest further calls.
func (m *takeAllMemory) choose(groups [][]leaky.Check, peeked []GroupResult) {
	m.groups, m.indexes = m.groups[:0], m.indexes[:0]
	fewest := int64(math.MaxInt64)
	for i, g := range groups {
		calls, takes := int64(math.MaxInt64), false
		for j, r := range peeked[i].Results {
			if check := &g[j]; check.Cost > 0 && !check.PeekOnly {
				takes = true
				if !check.Shadow && !peeked[i].Unreached { // a silent node must not delay the others
					calls = min(calls, r.Remaining/check.Cost)
				}
			}
		}
		if !takes {
			continue
		}
		m.groups, m.indexes = append(m.groups, g), append(m.indexes, i)
		if last := len(m.groups) - 1; calls < fewest {
			fewest = calls
			m.groups[0], m.groups[last] = m.groups[last], m.groups[0]
			m.indexes[0], m.indexes[last] = m.indexes[last], m.indexes[0]
		}
	}
}

// conclude replaces the peeked results by those of the takes. If one is refused, it refunds
// the others, whose peeked results stay, and returns false.
func (c *Cluster) conclude(ctx context.Context, m *takeAllMemory, results []GroupResult, opts Options) (taken bool) {
	taken = !opts.refused(m.groups, m.taken)
	var refunds [][]leaky.Check
	for i, t := range m.taken {
		result := &results[m.indexes[i]]
		t.Degraded = t.Degraded || result.Degraded
		result.Degraded = t.Degraded
		if taken || opts.refused(m.groups[i:i+1], m.taken[i:i+1]) {
			*result = t
			continue
		}
		var refund []leaky.Check
		for j, r := range t.Results {
			if check := m.groups[i][j]; !t.Unreached && check.Refundable(r) {
				refund = append(refund, check)
			}
		}
		if len(refund) > 0 {
			refunds = append(refunds, refund)
			c.stats.Undone.Add(int64(len(refund)))
		}
	}
	if len(refunds) == 0 {
		return taken
	}
	ctx, cancel := undoContext(ctx)
	defer cancel()
	for _, r := range c.Decide(ctx, refunds, Options{Action: leaky.Refund}) {
		results[0].Degraded = results[0].Degraded || r.Degraded
	}
	return taken
}

// undoContext returns the context for refunds. They must be sent even if the caller has left, or its
// deadline has passed. It ends with that deadline, but leaves a moment to send them.
func undoContext(ctx context.Context) (context.Context, context.CancelFunc) {
	const sendTime = 2 * time.Millisecond
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(context.WithoutCancel(ctx), max(time.Until(deadline), sendTime))
	}
	return context.WithCancel(context.WithoutCancel(ctx))
}

// refused reports whether one of the results refuses the call. If no node has decided a group,
// the options refuse it, unless it costs nothing. An impossible check is refused anyway.
func (o *Options) refused(groups [][]leaky.Check, results []GroupResult) bool {
	for i, r := range results {
		undecided := r.Unreached && len(r.Results) == 0
		if undecided && slices.ContainsFunc(groups[i], func(c leaky.Check) bool {
			return c.Impossible() || c.Cost > 0 && !c.Shadow && o.Unreachable == Refuse
		}) {
			return true
		}
		if slices.ContainsFunc(r.Results, func(res leaky.Result) bool { return !res.Allowed }) {
			return true
		}
	}
	return false
}
