package preview

import (
	"slices"
	"time"

	"weir/internal/records/override"
	"weir/leaky"
	"weir/limiter/engine"
	"weir/policy"
)

// world is a policy with overrides, which together give each customer's limits. A preview compares two worlds.
type world struct {
	policy *policy.Policy
	// overrides shows the stored overrides, with any changes that are previewed. It never changes the stored ones.
	overrides *override.Draft
}

// BucketsOf returns all buckets of a policy, followed by the global ones.
func BucketsOf(p *policy.Policy) []*policy.Bucket {
	return append(slices.Clip(p.Buckets), p.Globals()...)
}

// routesCountingIn returns the routes of all namespaces whose requests can count in a bucket.
func routesCountingIn(p *policy.Policy, b *policy.Bucket) (routes []*policy.Route) {
	for ns := range p.CountingIn(b) {
		routes = append(routes, ns.AllRoutes()...)
	}
	return routes
}

// countsBy reports whether a bucket's key has the param, or the account if the param is "".
func countsBy(b *policy.Bucket, param string) bool { return slices.Contains(b.Subjects(), param) }

// hasFlag reports whether a bucket has a limit for one of the flags.
func hasFlag(b *policy.Bucket, flags ...string) bool {
	return slices.ContainsFunc(b.Flags, func(f policy.FlagLimit) bool { return slices.Contains(flags, f.Flag) })
}

// claimOf returns the claim of an account's request with these flags.
func claimOf(b *policy.Bucket, flags ...string) policy.Claim {
	request := policy.Request{Caller: policy.Caller{Account: "any", Flags: flags}}
	return request.Claim(b)
}

// limit is the limit of a customer either before or after a change.
type limit struct {
	policy.CustomerLimit
	enforced   bool // enforced is false in shadow mode, and while the policy turns its limits off. The limit then refuses nothing.
	hasPenalty bool // hasPenalty is true if the limit's bucket has block_for. Only then does a running penalty refuse.
}

// limitOf returns the limit of some subjects in a bucket of the world. A nil bucket has none.
func (w world) limitOf(b *policy.Bucket, claim policy.Claim, subjects []override.Subject) limit {
	if b == nil {
		return limit{CustomerLimit: policy.CustomerLimit{Unlimited: true}}
	}
	terms := make([]*override.Terms, 0, 4)
	for _, s := range subjects {
		if t := w.overrides.Terms(s); t != nil && countsBy(b, s.Param) {
			terms = append(terms, t)
		}
	}
	return limit{CustomerLimit: b.LimitFor(claim, terms), enforced: engine.Enforces(w.policy, b), hasPenalty: b.BlockFor != nil}
}

// limitOfRule returns the limit of an operation's rule in the world.
func (w world) limitOfRule(r *policy.OperationRule) limit {
	own := policy.CustomerLimit{Rule: r.Rule, Limit: r.Rule.Limit(), Window: r.Window()}
	ns := w.policy.NamespaceOfRule(r)
	isOffForTests := ns.TestMode && r.OffWith == policy.OffDisabled
	return limit{CustomerLimit: own, enforced: !ns.Switches.TurnOff(r) && !isOffForTests}
}

// canRefuse reports whether the limit ever refuses a request.
func (l *limit) canRefuse() bool { return l.enforced && !l.Unlimited }

func (l *limit) bans() bool { return l.canRefuse() && l.Rule.Bans() }

func (l *limit) kind() *leaky.Traits { return l.Rule.Traits() }

func (l *limit) drains() bool { return l.kind().Drains }

// admitsSoon reports whether a caller who has spent the whole limit gets a unit within a minute. A lower limit for a window keeps
// the spent share, so such a limit slows callers down, but does not lock them out.
func (l *limit) admitsSoon() bool { return l.drains() && l.Rule.Interval() <= time.Minute }

// isLower reports whether the limit allows less than another one, at once or in the long run. It ignores shadow mode.
func (l *limit) isLower(other *limit) bool {
	if l.Unlimited || other.Unlimited {
		return !l.Unlimited
	}
	if l.Rule.Limit() < other.Rule.Limit() {
		return true
	}
	if l.kind().Tickets { // The window of slots is only a timeout.
		return false
	}
	return float64(l.Limit)*float64(other.Window) < float64(other.Limit)*float64(l.Window)
}

// isStricter reports whether the limit can refuse a request that another one admits.
func (l *limit) isStricter(other *limit) bool {
	if !l.canRefuse() {
		return false
	}
	return !other.canRefuse() || l.isLower(other)
}

// content is what a counter holds. The zero content is empty.
type content struct {
	units  int64         // units is the count of a bucket that does not drain.
	drains time.Duration // drains is the time until a bucket that drains is empty.
	window time.Duration // window is the window to which drains refers.

	penaltyEnd time.Time // penaltyEnd is the end of the penalty of block_for. It is zero if no penalty lasts.
}

func (c content) isEmpty() bool { return c.units == 0 && c.drains == 0 }

// isPenalized reports whether a penalty refuses, whatever the limit is.
func (l *limit) isPenalized(c content) bool {
	return l.canRefuse() && l.hasPenalty && !c.penaltyEnd.IsZero()
}

// refuses reports whether the limit refuses a request of one unit at that count.
func (l *limit) refuses(c content) bool {
	if !l.canRefuse() {
		return false
	}
	if l.isPenalized(c) {
		return true
	}
	if !l.drains() {
		return c.units >= l.Rule.Limit()
	}
	word := leaky.Word(c.drains)
	if c.drains > 0 && c.window != l.KeyWindow {
		word = l.Rule.Carry(word, c.window, 0)
	}
	return !l.Rule.Peek(word, 0, 1).Allowed
}

func (l *limit) state(c content) State {
	s := State{Limit: l.Limit, Unlimited: l.Unlimited, Enforced: l.enforced, Refuses: l.refuses(c)}
	if !l.Unlimited && !l.kind().Calendar && !l.kind().Tickets {
		s.Window = l.Window.Seconds()
	}
	return s
}
