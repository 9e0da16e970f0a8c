package policy

import (
	"net/netip"
	"slices"
	"time"

	"weir/internal/calendar"
	"weir/internal/response"
	"weir/leaky"
)

// What follows from the twenty slices of a rolling bucket:
//
//   - With a limit of up to 20, evenly spaced requests can use all of it, such as one nightly job under {limit: 1,
//     rolling: 24h}. With a higher limit, they must stay 5 % below it to avoid refusals.
//   - A refund takes back the latest units.
//   - Towards a node's --max-buckets, a key counts 3 times after its first request, and about 45 times if it is busy
//     throughout the span.

// Bucket is a named limit. It counts each value of its key separately, and with placeholders in
// the name also each of their values.
type Bucket struct {
	Index            int    // in Policy.Buckets
	Name             string // with placeholders, such as guild:read::guild_id
	Section          string // a heading for people; may be empty
	ID               string // in X-RateLimit-Bucket
	Quoted           string // the name in RateLimit fields; empty if the policy has none
	Rule             leaky.Rule
	Flags            []FlagLimit // other limits, for accounts with a flag
	Shadow           bool        // counts, but refuses nothing: operators try a limit
	ExemptFromGlobal bool
	KeyedBy          KeyedBy
	Scope            Scope
	Placeholders     []string        // parameter names, in the order of the name
	Key              []KeyPart       // if nil, KeyedBy applies; if empty, all requests share one bucket
	KeyParams        []string        // name of each [KeyParam] in Key
	Optional         bool            // skip the bucket if a request lacks a part of Key
	Metered          bool            // counts cost, whatever the kind of Rule is
	Cost             string          // the entry of a request's costs that it counts; if empty, the field cost
	Period           calendar.Period // of a rule with the kind [leaky.Period]
	Status           int             // of its refusals; 0 leaves it to the policy
	Pace             Pace            // zero unless it or one of its flags has a burst or a window of its own
	Wait             time.Duration   // for which a request that can wait may line up
	Report           bool            // weir keeps the readable keys of its periods, and their counts for one further period
	Notify           []int           // rising percentages of a period's limit at which weir sends a notice
	BlockFor         []time.Duration // how long a key that exceeds the limit is shut out: the first time, the second time, and so on
	Exempt           []netip.Prefix  // clients in these networks skip the bucket
	RefundOn         []string        // statuses such as 404 or 5xx, for which the middleware gives a request's units back; or handler

	// Response replaces that of the policy in the bucket's refusals. It is nil without a refusal of its own.
	Response *response.Format

	keying // see [Policy.translate]
}

var byCaller, byEmail = []KeyPart{KeyCaller}, []KeyPart{KeyEmail}

// Parts returns the parts of the bucket's key, also if KeyedBy chooses them. The caller must not change them.
func (b *Bucket) Parts() []KeyPart {
	switch {
	case b.Key != nil:
		return b.Key
	case b.KeyedBy == ByEmail:
		return byEmail
	}
	return byCaller
}

// Limit returns how many units an empty bucket admits at once.
func (b *Bucket) Limit() int64 { return b.Rule.Limit() }

// Window returns the time in which a full bucket drains.
func (b *Bucket) Window() time.Duration { return b.Rule.Window() }

// CountsCost reports whether the bucket counts the cost of each request, instead of requests.
func (b *Bucket) CountsCost() bool { return b.Metered || b.kind().Metered }

func (b *Bucket) kind() *leaky.Traits { return b.Rule.Traits() }

// FlagLimit is a bucket's limit for accounts with a flag. The window is the same, unless it has a Pace.
type FlagLimit struct {
	Flag      string
	Rule      leaky.Rule
	Pace      Pace // zero if the bucket's is
	Unlimited bool // such accounts skip the bucket; Rule is zero
}

// beats reports whether the flag allows more than another one in the long run.
func (f *FlagLimit) beats(other *FlagLimit) bool {
	switch {
	case f.Unlimited || other.Unlimited:
		return !other.Unlimited
	case f.Pace.Window == other.Pace.Window && f.Pace.Limit != other.Pace.Limit:
		return f.Pace.Limit > other.Pace.Limit
	case f.Pace.Window == other.Pace.Window || f.Rule.Bans() || other.Rule.Bans():
		return f.Rule.Limit() > other.Rule.Limit()
	}
	return f.Rule.Interval() < other.Rule.Interval()
}

// KeyedBy says what a bucket counts separately.
type KeyedBy uint8

const (
	ByCaller KeyedBy = iota // each account with its credential, or else each client address
	ByEmail                 // each e-mail address
)

// String returns the word in the policy file.
func (k KeyedBy) String() string { return []string{"caller", "email"}[k] }

// Scope is the X-RateLimit-Scope of a refusal.
type Scope uint8

const (
	ScopeUser   Scope = iota
	ScopeShared       // other callers may have used the limit up
	ScopeGlobal       // only of the global bucket
)

// String returns the word in the policy file and in the header.
func (s Scope) String() string { return []string{"user", "shared", "global"}[s] }

// GlobalBucket is the name of the global bucket. No other bucket has it.
const GlobalBucket = "global"

const (
	// MaxRouteBuckets is how many buckets a route can have. It bounds the work of a decision.
	MaxRouteBuckets = 16
	// MaxSegments is how many segments the path of a route can have.
	MaxSegments = 64
)

// Route is a route of the API.
type Route struct {
	Name    string // method, space, path
	Method  string
	Path    string
	Params  []string // names of the path's parameters, in order
	Rest    string   // name of the parameter that has what the final * matches; may be empty. Keys count by it, placeholders do not
	Buckets []RouteBucket
	Global  bool // counts in the global bucket even without Buckets, or if all are exempt

	// Costs has the units that a request spends unless it brings a cost, by the name of the bucket. Others spend one.
	Costs map[string]int64

	hasSecret bool // its path identifies a program, which gets headers as a bot does
}

// AnyRoute is the name of [Policy].Fallback.
const AnyRoute = "*"

// HasParam reports whether the route's path has that parameter.
func (r *Route) HasParam(name string) bool { return slices.Contains(r.Params, name) }

// costIn returns the route's cost in a bucket, if it has one. The route may be nil.
func (r *Route) costIn(b *Bucket) (cost int64, ok bool) {
	if r != nil && r.Costs != nil {
		cost, ok = r.Costs[b.Name]
	}
	return cost, ok
}

// RouteBucket is a bucket that requests for a route count against.
type RouteBucket struct {
	Bucket    *Bucket
	Condition string // which the request must state; may be empty
}
