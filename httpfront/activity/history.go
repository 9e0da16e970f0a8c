package activity

import (
	"cmp"
	"slices"
)

// step holds the decisions of one node during one step.
type step struct {
	Number   int64    `json:"step"`
	Allowed  uint64   `json:"allowed,omitzero"`
	Refused  uint64   `json:"refused,omitzero"`
	Degraded uint64   `json:"degraded,omitzero"`
	Calls    []uint64 `json:"calls,omitempty"`    // Calls counts the calls by duration, as [Durations] does.
	Buckets  counts   `json:"buckets,omitempty"`  // Buckets counts the refusals by bucket.
	Shadow   counts   `json:"shadow,omitempty"`   // Shadow counts the requests that each bucket in shadow mode would have refused.
	Callers  counts   `json:"callers,omitempty"`  // Callers counts the refusals by the caller's hash.
	Keys     counts   `json:"keys,omitempty"`     // Keys counts the refusals by params.
	Unlisted counts   `json:"unlisted,omitempty"` // Unlisted counts the requests by route, for routes that the policy does not list.

	ShadowCallers counts `json:"shadow_callers,omitempty"` // ShadowCallers is like Shadow, by the caller's hash.
	ShadowKeys    counts `json:"shadow_keys,omitempty"`    // ShadowKeys is like Shadow, by params.
	// Skipped counts the requests that buckets in shadow mode have skipped, by the missing field and the bucket.
	Skipped counts `json:"skipped,omitempty"`

	Rejected counts `json:"rejected,omitempty"` // Rejected counts invalid requests, by the missing field and the bucket.
	// Served counts the decisions of the busiest buckets, and of each bucket that has ever rejected requests.
	Served counts `json:"served,omitempty"`

	Dropped uint64 `json:"dropped,omitzero"` // Dropped counts the takes that were dropped because their callers had left.

	// The following fields count requests, extrapolated from the sample.
	Sampled   uint64 `json:"sampled,omitzero"`
	Busy      counts `json:"busy,omitempty"` // Busy counts by the caller's hash.
	Networks  counts `json:"networks,omitempty"`
	Anonymous counts `json:"anonymous,omitempty"` // Anonymous is like Networks, for requests without an account.

	Accounts  identities `json:"accounts,omitempty"`  // Accounts has the accounts of the hashes in Callers, ShadowCallers and Busy.
	Addresses identities `json:"addresses,omitempty"` // Addresses has the addresses of the hashes in Busy.
}

// perStep is the number of buckets, and of callers, that a finished step keeps.
const perStep = 32

// trim keeps only the perStep largest entries of each list, and the identities that belong to them. It leaves Served alone, which
// updateRejections bounds.
func (s *step) trim() {
	s.Buckets = s.Buckets.top(perStep)
	s.Shadow = s.Shadow.top(perStep)
	s.Callers = s.Callers.top(perStep)
	s.Keys = s.Keys.top(perStep)
	s.Unlisted = s.Unlisted.top(perStep)
	s.ShadowCallers = s.ShadowCallers.top(perStep)
	s.ShadowKeys = s.ShadowKeys.top(perStep)
	s.Skipped = s.Skipped.top(perStep)
	s.Rejected = s.Rejected.top(perStep)
	s.Busy = s.Busy.top(perStep)
	s.Networks = s.Networks.top(perStep)
	s.Anonymous = s.Anonymous.top(perStep)
	s.Accounts = s.Accounts.of(s.Callers, s.ShadowCallers, s.Busy)
	s.Addresses = s.Addresses.of(s.Busy)
}

func (s *step) addCalls(i int, n uint64) {
	if n == 0 {
		return
	}
	if i >= len(s.Calls) {
		s.Calls = append(s.Calls, make([]uint64, i+1-len(s.Calls))...)
	}
	s.Calls[i] += n
}

func (s *step) isEmpty() bool {
	return s.Allowed+s.Refused+s.Dropped+s.Sampled == 0 && len(s.Calls)+len(s.Rejected) == 0
}

// add adds the totals of another step, without buckets and callers.
func (s *step) add(other *step) {
	s.Allowed += other.Allowed
	s.Refused += other.Refused
	s.Degraded += other.Degraded
	for i, n := range other.Calls {
		s.addCalls(i, n)
	}
}

// maxAhead is the number of steps by which the clock of another node may be ahead.
const maxAhead = 12

// history is a ring buffer of the steps of one node. Besides the finished steps, it holds the current one, and the future steps
// of a node whose clock is ahead.
type history [Steps + 1 + maxAhead]step

// at returns the step with the given number. If the buffer has another step in its position, at first replaces that with an empty
// one.
func (h *history) at(number int64) *step {
	slot := &h[number%int64(len(h))]
	if slot.Number != number {
		*slot = step{Number: number}
	}
	return slot
}

// eraseBefore erases the steps before the given one, because they contain private data.
func (h *history) eraseBefore(number int64) {
	for i := range h {
		if h[i].Number < number {
			h[i] = step{}
		}
	}
}

// counts maps a bucket, caller, route or the like to a number of refusals or requests.
type counts map[string]uint64

func (c *counts) add(name string, n uint64) {
	if n == 0 {
		return
	}
	if *c == nil {
		*c = make(counts)
	}
	(*c)[name] += n
}

// addGrowth adds the growth of each total since before. It returns totals, which the caller keeps as the next before.
func (c *counts) addGrowth(before, totals map[string]uint64) map[string]uint64 {
	for name, n := range totals {
		if n >= before[name] { // Otherwise the counter was reset, and all of n is growth.
			n -= before[name]
		}
		c.add(name, n)
	}
	return totals
}

func (c *counts) addAll(other counts) {
	for name, n := range other {
		c.add(name, n)
	}
}

// ranked returns the n keys with the highest counts, in descending order.
func (c counts) ranked(n int) []string {
	order := func(a, b string) int { return cmp.Or(cmp.Compare(c[b], c[a]), cmp.Compare(a, b)) }
	names := make([]string, 0, n+1)
	for name := range c { // There may be very many keys, so sorting them all would be slow.
		if len(names) == n && order(names[n-1], name) < 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(names, name, order)
		names = slices.Insert(names, at, name)
		names = names[:min(len(names), n)]
	}
	return names
}

// top returns the n entries with the highest counts.
func (c counts) top(n int) counts {
	if len(c) <= n {
		return c
	}
	top := make(counts, n)
	for _, name := range c.ranked(n) {
		top[name] = c[name]
	}
	return top
}
