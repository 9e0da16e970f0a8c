package customers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"weir/cluster/txn"
	"weir/internal/clientip"
	"weir/internal/english"
	"weir/internal/records/history"
	"weir/internal/records/names"
	"weir/leaky"
	"weir/limiter/engine"
	"weir/policy"
)

// A correction names one count as weir why and weir usage show it, and finds it in the same way as they do. It plans no request,
// so the global bucket, a ban or a billing day cannot lead it to another count.

// Correction asks for a refund or a reset of one count. The JSON names are those of POST /v1/correct.
type Correction struct {
	Action string `json:"action"` // Action is refund, reset, or peek, which only reads the count.
	Bucket string `json:"bucket"`
	// Key has the values in the count's key by the names of their parts, such as org, as why and usage show them.
	Key map[string]string `json:"key"`
	// IP is the address that the question to why had, if it had one. Key shows no addresses, so a count by address needs it.
	IP    string `json:"ip"`
	Ends  string `json:"ends"`  // Ends is the end of the count's period, in RFC 3339. A bucket without periods ignores it.
	Units *int64 `json:"units"` // Units is how many units to refund. It must be nil for the other actions.

	// Flags and Limit are the plan and the own limit that the customer's requests bring. Only a rate limit needs them, because it
	// stores a fraction of its limit, so that the worth of a unit depends on them.
	Flags []string `json:"flags"`
	Limit *int64   `json:"limit"`
}

// Corrected is the outcome of a [Correction]. The node reads the count just before it changes it, so Before and After
// also differ by requests that came in between.
type Corrected struct {
	Before int64 `json:"before"`
	After  int64 `json:"after"`
	// ShareOf is set if the customer's limit in a rate limit is unknown. Before and After then only show the spent share, as
	// parts of ShareOf.
	ShareOf int64 `json:"share_of,omitzero"`
	// Penalized means that the bucket's block_for refused the customer before the correction. A reset ends that penalty.
	Penalized bool `json:"penalized,omitzero"`
}

// These are the errors of [Service.Correct]. Only after ErrUnconfirmed may a count have changed.
var (
	ErrNoSuchCount = errors.New("weir shows no count with this key and period now; look at the customer again")
	ErrAmbiguous   = errors.New("several counts have this key, because the bucket also counts by something that weir does not show; " +
		"describe a request with weir decide")
	ErrUnread      = errors.New("the node that holds the count does not answer, or is full; nothing has changed")
	ErrUnconfirmed = errors.New("the node that holds the count has not confirmed the change; look at the count before you repeat it")
)

// Correct changes one count, and adds the change to the history of the customers in its key. Beside the errors above, it
// returns [history.ErrNoCustomer], a [*policy.FieldError], or an error that wraps [policy.ErrUnavailable].
func (sv *Service) Correct(ctx context.Context, c Correction, origin history.Origin) (Corrected, error) {
	if origin.Support && len(c.Subjects()) == 0 {
		return Corrected{}, history.ErrNoCustomer
	}
	reader := paced(sv.engine.NewReader(ctx))
	b, ends, err := c.validate(reader.Policy.Policy)
	if err != nil {
		return Corrected{}, err
	}
	count, err := sv.findCount(reader, &c, b, ends)
	if err != nil {
		return Corrected{}, err
	}
	said := policy.Statement{Flags: c.Flags, Limit: c.Limit}
	handle, err := reader.Policy.HandleOf(sv.engine.Keys, &count.Counter, c.IP, said, sv.engine.Arrival("", ""))
	if err != nil {
		return Corrected{}, err
	}
	var result Corrected
	mayHaveOtherPlan := handle.GuessesPlan && sv.engine.MayBringLimit(b)
	if mayHaveOtherPlan || handle.LacksLimit {
		result.ShareOf = handle.Check.Rule.Limit()
	}
	if result.ShareOf > 0 && c.Action == history.Refund {
		return Corrected{}, policy.PlanMissing("flags", b)
	}

	peek := handle.Check
	peek.Cost, peek.Wait, peek.Penalty = 1, 0, nil
	var ok bool
	if result.Before, ok = sv.apply(ctx, leaky.Peek, peek); !ok {
		return Corrected{}, ErrUnread
	}
	result.After = result.Before
	result.Penalized = !sv.engine.PenaltyEnds(ctx, reader.Policy, []leaky.Check{handle.Check})[0].IsZero()
	switch c.Action {
	case history.Refund:
		handle.Check.Cost = min(*c.Units, leaky.MaxCost)
		result.After, ok = sv.apply(ctx, leaky.Refund, handle.Check)
	case history.Reset:
		result.After, ok = sv.apply(ctx, leaky.Reset, inAllWindows(handle.Check)...)
	default:
		return result, nil
	}

	change := origin.Change(0, c.Action, b.Name)
	scope := sv.scopeOf(count, &handle, ends)
	change.Before = result.describe(result.Before, scope)
	change.After = result.describe(result.After, scope)
	endsPenalty := result.Penalized && c.Action == history.Reset
	if endsPenalty {
		change.Before += " and a block"
	}
	if !ok {
		change.After = "unknown"
		err = ErrUnconfirmed
	}
	if result.Before > 0 || endsPenalty {
		sv.History.Add(ctx, sv.ForEachCustomer(change, b, c.Subjects()))
	}
	return result, err
}

// Subjects returns the account and the params in the key.
func (c *Correction) Subjects() []Subject {
	var key names.Key
	for _, part := range slices.Sorted(maps.Keys(c.Key)) {
		key = key.With(part, c.Key[part])
	}
	return policy.SubjectsOf(key)
}

// validate returns the bucket of a valid correction, and the end of its period if the bucket has one.
func (c *Correction) validate(p *policy.Policy) (b *policy.Bucket, ends time.Time, err error) {
	if err := p.RequireAvailable(c.Bucket); err != nil {
		return nil, ends, err
	}
	b, exists := p.BucketOrGlobal(c.Bucket)
	_, isAddress := clientip.Parse(c.IP)
	refunds := c.Action == history.Refund
	switch {
	case !refunds && c.Action != history.Reset && c.Action != "peek":
		return nil, ends, fieldError("action", "write refund, reset or peek")
	case !exists:
		return nil, ends, fieldError("bucket", "unknown bucket %.120q", c.Bucket)
	case c.IP != "" && !isAddress:
		return nil, ends, fieldError("ip", "not an IP address")
	case refunds && b.Rule.Traits().Tickets:
		return nil, ends, fieldError("action", "a concurrency limit has no units to refund; reset it")
	case refunds && c.Units == nil:
		return nil, ends, fieldError("units", "missing; say how many units to refund")
	case !refunds && c.Units != nil:
		return nil, ends, fieldError("units", "only the action refund has this field")
	case refunds && *c.Units < 1:
		return nil, ends, fieldError("units", "%d is below 1", *c.Units)
	case b.Period.IsZero():
		return b, ends, nil
	}
	if ends, err = time.Parse(time.RFC3339, c.Ends); err != nil {
		return nil, ends, fieldError("ends", "the bucket %q has periods; give the end that /v1/why or /v1/usage has shown", b.Name)
	}
	return b, ends, nil
}

// findCount returns the count that weir why shows for the correction's key, or that weir usage shows for the previous period.
func (sv *Service) findCount(reader *engine.Reader, c *Correction, b *policy.Bucket, ends time.Time) (*engine.Count, error) {
	q := Question{Subjects: c.Subjects(), IP: c.IP, Bucket: b.Name}
	counts, _, _ := sv.countersOf(reader, &q)
	if b.Report && !ends.After(reader.Now) {
		isNamed := func(other *policy.Bucket) bool { return other == b }
		counts = sv.named(reader, engine.Selection{Buckets: isNamed, Subjects: q.Subjects, Previous: true})
	}
	counts = engine.Only(counts, func(count *engine.Count) bool {
		return count.Bucket == b && maps.Equal(maps.Collect(count.Key.All()), c.Key)
	})
	reader.WithPenalties = true
	var found *engine.Count
	for count := range reader.Read(counts) {
		isOtherPeriod := count.Name != "" && reader.Policy.Ends(b, count.Name) != ends.Unix()
		switch {
		case isUnread(count):
			return nil, ErrUnread
		case isOtherPeriod:
		// weir why shows an unused count only if the bucket has no other.
		case found == nil || !isInUse(found):
			found = new(*count)
		case isInUse(count):
			return nil, ErrAmbiguous
		}
	}
	if reader.Err() != nil {
		return nil, ErrUnread
	}
	if found == nil {
		return nil, ErrNoSuchCount
	}
	if isRecorded := found.Name != "" && !found.Proposed; isRecorded {
		return found, nil
	}
	// The count was planned from these values, and a shortened value leads to another count.
	for _, s := range q.Subjects {
		if err := sv.validateSubject(s); err != nil {
			return nil, fieldError("key", "%s", err.Detail)
		}
	}
	return found, nil
}

// apply runs an action at the holder, and returns the units that the first check's count holds afterwards. It reports
// false if the holder has not decided all checks.
func (sv *Service) apply(ctx context.Context, action leaky.Action, checks ...leaky.Check) (used int64, ok bool) {
	t := &txn.Txn{Action: action, Checks: checks}
	sv.engine.RunAtHolders(ctx, []*txn.Txn{t})
	isUndecided := func(o txn.Outcome) bool { return o.Cause != txn.Decided }
	return engine.Used(&t.Checks[0].Rule, &t.Outcomes[0]), !slices.ContainsFunc(t.Outcomes, isUndecided)
}

// inAllWindows returns the check, followed by the checks of the same count in the windows of other plans.
func inAllWindows(check leaky.Check) []leaky.Check {
	if check.OtherWindows == nil {
		return []leaky.Check{check}
	}
	others := *check.OtherWindows
	check.OtherWindows = nil
	return append([]leaky.Check{check}, others...)
}

// scopeOf returns the words that follow a number of units in the history, such as " of 5,000".
func (sv *Service) scopeOf(count *engine.Count, handle *policy.Handle, ends time.Time) string {
	b, limit := count.Bucket, handle.Check.Rule.Limit()
	if count.Name != "" && !ends.After(sv.engine.Now()) {
		return " in the period " + history.Until(ends)
	}
	forgetsPlans := len(b.Flags) > 0 && !b.Report && sv.engine.MayBringLimit(b)
	mayHaveOtherLimit := forgetsPlans && !b.Rule.Traits().Drains
	if mayHaveOtherLimit || limit == b.MaxLimit() {
		return " used"
	}
	return " of " + english.Number(limit)
}

// describe returns the words of the history for Before or After.
func (c Corrected) describe(used int64, scope string) string {
	if c.ShareOf > 0 {
		return fmt.Sprintf("%.0f%% used", math.Ceil(100*float64(used)/float64(c.ShareOf)))
	}
	return english.Number(used) + scope
}

// ForEachCustomer returns a copy of a change for the history of each customer in the count's key. The name in each copy lists the
// other customers only if the bucket is reported, because weir stores no other keys in clear text.
func (sv *Service) ForEachCustomer(change history.Change, b *policy.Bucket, customers []Subject) (entries []history.Change) {
	for _, s := range customers {
		var others []string
		for _, other := range customers {
			if other != s && b.Report {
				others = append(others, other.String())
			}
		}
		change.Customer = sv.SubjectHash(s)
		change.Name = b.Name
		if others != nil {
			change.Name += " (" + strings.Join(others, ", ") + ")"
		}
		entries = append(entries, change)
	}
	return entries
}
