package leaky

import (
	"time"
)

// Check asks one bucket for units. It holds the hashes of the bucket's key, never the
// key itself.
type Check struct {
	Partition   uint32 // chosen by the placement part of the key
	Fingerprint uint64 // hash of the whole key, never 0; see [Invented]
	Rule        Rule
	Cost        int64 // units, 0 or more

	// PeekOnly makes Take only peek at this bucket. Other checks fill it: a cooldown
	// that another operation starts, a lockout that only failures fill.
	PeekOnly bool
	// Shadow is for a limit that is being tried out. The bucket counts but never
	// refuses: the result is allowed, and its ShadowRefused says that it would be refused.
	Shadow bool
	// Attempt says that a peek is part of a take of several checks, so that its refusal starts the Penalty.
	Attempt bool
	// Unbilled says that a kind which [Traits].Counts is nobody's bill, so that a node without room may estimate its count.
	Unbilled bool
	// Former names the same bucket under its previous window. If this
	// bucket is empty, the holder moves the former one's share here, see [Rule.Carry].
	Former Former
	// Elsewhere is set by policies if the request may have another plan than its customer. It has checks of the same
	// bucket under the windows of other plans. The limiter uses the one that has the spent share instead of this one.
	Elsewhere *[]Check
	// Ticket identifies the request that occupies one of [Slots], see [NewTicket]. A ticket gets at
	// most one slot, so a take is safe to repeat. A slot that is taken without one can only expire.
	Ticket uint64
	// Zoned is set by [Check.InZone].
	Zoned Zoned
	// Wait lets a take from a bucket that drains wait so long for its turn, see [Check.Turn].
	Wait time.Duration
	// Until makes a charge set the end of a [Fixed] bucket so far ahead, or pause one that drains for so long. In a
	// take that waits, it is the shortest delay.
	Until time.Duration
	// Penalty is set by policies, for a bucket with block_for.
	Penalty *Penalty
}

// IsBill reports whether the check has a quota that may be somebody's bill. An estimate never refuses that.
func (c *Check) IsBill() bool { return c.Rule.Traits().Counts && !c.Unbilled }

// Invented reports whether callers without account can create the bucket. Policies set
// the lowest bit of such a fingerprint, so every table that holds the bucket knows.
func Invented(fingerprint uint64) bool { return fingerprint&1 != 0 }

// Action says what to do with a group of checks.
type Action uint8

const (
	Take    Action = iota // spend each check's cost, in order, up to the first refusal
	Peek                  // return what Take would for each check, and spend nothing
	Refund                // give each check's cost back
	Reset                 // empty each bucket
	TakeAll               // spend the cost of all checks, or of none if one is refused
	Charge                // spend each check's cost, room or not
	Release               // free the slot of each check's ticket; other kinds stay as they are
	Renew                 // keep that slot for another window; not allowed if the ticket has none
)

// Takes reports whether the action spends units only if there is room.
func (a Action) Takes() bool { return a == Take || a == TakeAll }

// Adjusts reports whether the action corrects a count, and therefore needs no room.
func (a Action) Adjusts() bool { return a == Charge || a == Renew || a.GivesBack() }

// GivesBack reports whether the action can leave more room in a bucket than before.
func (a Action) GivesBack() bool { return a == Refund || a == Reset || a == Release }

// Result is what one bucket answered. Delays are exact; callers round them up for
// display.
type Result struct {
	Flags
	Remaining  int64         // whole units that the bucket still admits; negative if a Period or Slots exceed their limit
	RetryAfter time.Duration // until the bucket admits the cost; 0 if allowed or never
	ResetAfter time.Duration // until the bucket is empty
}

// Flags are the booleans of a Result. They are a type of their own because the compiler
// keeps only structures of up to four fields in registers. With all fields in one
// structure a decision takes 40 ns instead of 5.
type Flags struct {
	Allowed       bool
	Never         bool // the cost exceeds the limit: waiting does not help
	NoRoom        bool // the node has no room for a new count, or an estimate has had a say; see shard.OnFull
	ShadowRefused bool // allowed only because the check is a Shadow
}

// Enforced returns the result that the caller gets, given that of the bucket. If the check is
// a Shadow, a refusal becomes an allowed result with ShadowRefused.
func (c *Check) Enforced(r Result) Result {
	if c.Shadow && !r.Allowed {
		r.Allowed, r.ShadowRefused = true, true
	}
	return r
}

// Impossible reports whether even an empty bucket refuses the check. A node knows that without
// asking the holder.
func (c *Check) Impossible() bool {
	return !c.Shadow && (c.Rule.Bans() || c.Cost > c.Rule.limit && !c.Rule.Traits().Tickets)
}

// Refundable reports whether a take with this result has spent units that can be refunded. A
// started cooldown and a counted failure stay, and so does a turn, because later ones have lined up behind it.
func (c *Check) Refundable(r Result) bool {
	taken := r.Allowed && !r.NoRoom && !r.ShadowRefused
	spends := !c.PeekOnly && c.Cost > 0
	return taken && spends && c.Wait == 0 && !c.Rule.Traits().NoRefund
}

// MoreAfter returns how long it takes until a [Bucket] with this result admits one unit
// more than now, or 0 if the bucket is empty.
func (r Rule) MoreAfter(res Result) time.Duration {
	used := r.Used(res)
	switch {
	case used <= 0:
		return 0
	case r.Traits().Counts: // units of Rolling may return earlier
		return res.ResetAfter
	case r.Traits().Tickets:
		return res.RetryAfter
	}
	return max(0, res.ResetAfter-time.Duration((used-1)*r.interval))
}

// Owes reports whether a bucket with this result holds more than its limit. A ban always does.
func (r Rule) Owes(res Result) bool {
	if r.Traits().Absolute() {
		return res.Remaining < 0 || r.Bans()
	}
	return int64(res.ResetAfter) > r.burst()
}

// Used returns the units that a bucket with this result holds, rounded up. Only for kinds that
// keep a count, and for [Slots], does it include those beyond the limit.
func (r Rule) Used(res Result) int64 { return r.limit - res.Remaining }
