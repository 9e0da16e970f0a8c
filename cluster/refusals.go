package cluster

import (
	"sync/atomic"
	"time"

	"weir/leaky"
)

// refusals caches refusals of other nodes. If a caller hammers at an exhausted count, this node
// refuses it without further calls. A refusal spends nothing, and stays valid until its RetryAfter
// has passed, except after a refund or the events listed at [Cluster.ForgetRefusals]. If another node causes
// such an event, this cache may refuse a caller that the holder would admit, for at most cacheFor.
type refusals struct {
	version atomic.Uint64 // version grows whenever refusals are forgotten. A refusal has the version from before its call.
	oldest  atomic.Uint64 // oldest is the oldest version whose refusals are still valid.
	// slots has the cached refusals, each at the position that its count's fingerprint selects.
	slots [refusalSlots]refusalSlot
}

const (
	// refusalSlots limits the number of cached counts. Few counts are hammered at the same
	// time.
	refusalSlots = 1024
	// cacheFor limits the age of a cached refusal, because another node may make it invalid.
	cacheFor = 100 * time.Millisecond
)

// refusalSlot has the latest refusal among all fingerprints that map to the slot.
type refusalSlot struct {
	// seen is the fingerprint of the last refusal. A count is cached only if the last two refusals
	// in this slot are its own, because most counts refuse once.
	seen atomic.Uint64
	// last is the cached refusal, or nil.
	last atomic.Pointer[refusal]

	oldest atomic.Uint64 // oldest is the oldest version whose refusals are still valid in this slot. A refund raises it.
}

// refusal is a cached refusal. It applies only to a check with the same fingerprint, rule and cost.
type refusal struct {
	// version is that of the cache before the call that brought the refusal. Forgetting raises the oldest valid version above it,
	// even while that call is under way.
	version     uint64
	fingerprint uint64
	rule        leaky.Rule
	cost        int64
	result      leaky.Result
	// answered is when the refusal arrived, on the steady clock. A repetition shortens its waits by the time since.
	answered int64
	until    int64 // until is when the cache stops repeating the refusal, on the steady clock.
}

// slot returns the slot of a fingerprint. It ignores the lowest bit, which is a flag and not random, see [leaky.Invented].
func (r *refusals) slot(fingerprint uint64) *refusalSlot {
	return &r.slots[fingerprint>>1%refusalSlots]
}

// find returns the cached refusal of the check, if there is one.
func (r *refusals) find(check *leaky.Check, now int64) (leaky.Result, bool) {
	slot := r.slot(check.Fingerprint)
	last := slot.last.Load()
	if last == nil || last.fingerprint != check.Fingerprint || last.rule != check.Rule || last.cost != check.Cost ||
		now >= last.until || last.version < max(r.oldest.Load(), slot.oldest.Load()) {
		return leaky.Result{}, false
	}
	// The holder calculated the delays before its answer arrived, so they are too long by less
	// than a round trip.
	passed := time.Duration(now - last.answered)
	res := last.result
	res.RetryAfter -= passed
	res.ResetAfter = max(res.ResetAfter-passed, 0) // A count with a penalty may be empty already.
	return res, true
}

// note caches the result of a call if it is a refusal. version and sent were read before the call,
// answered after it.
func (r *refusals) note(check *leaky.Check, res leaky.Result, version uint64, sent, answered int64) {
	// Four kinds of refusal are not cached. A lockout must count every failure. A full node may have capacity again at any time.
	// Meters, periods and slots often get units back. A ban always reports the same wait.
	if res.Allowed || res.NoCapacity || !check.Rule.Traits().CachesRefusals || check.Rule.Bans() {
		return
	}
	slot := r.slot(check.Fingerprint)
	if slot.seen.Swap(check.Fingerprint) != check.Fingerprint {
		return
	}
	until := sent + int64(min(res.RetryAfter, cacheFor))
	if answered >= until {
		return
	}
	slot.last.Store(&refusal{version, check.Fingerprint, check.Rule, check.Cost, res, answered, until})
}

// forget invalidates the refusals of refunded counts, including refusals that are still on their way here. It leaves the other
// counts' refusals, because unauthenticated clients can cause any number of refunds.
func (r *refusals) forget(groups [][]leaky.Check) {
	for _, checks := range groups {
		for i := range checks {
			c := &checks[i]
			if !c.Rule.Traits().CachesRefusals {
				continue
			}
			r.invalidate(&r.slot(c.Fingerprint).oldest)
			if c.Former.Window != 0 {
				r.invalidate(&r.slot(c.Former.Fingerprint).oldest)
			}
		}
	}
}

// invalidate raises oldest to a new version.
func (r *refusals) invalidate(oldest *atomic.Uint64) {
	for {
		before := oldest.Load()
		if oldest.CompareAndSwap(before, r.version.Add(1)) {
			return
		}
	}
}

// ForgetRefusals empties this node's cache of refusals. Call it when counts may admit again
// earlier than they have announced: after a reset or a new policy. Other nodes may
// continue to refuse for a tenth of a second.
func (c *Cluster) ForgetRefusals() { c.refusals.invalidate(&c.refusals.oldest) }
