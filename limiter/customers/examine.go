package customers

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"weir/internal/records/names"
	"weir/limiter/customers/preview"
	"weir/limiter/engine"
	"weir/policy"
)

// Usage, why and previews all read counts through one stream, engine.Read. It peeks at 512 counters at a time, and stops when its
// context ends. Each caller keeps only what it needs: weir why keeps the 200 fullest limits, a usage list 48 bytes for each
// count, and a preview its totals and a few examples.
//
// To explain why a customer is limited, the node reads the count in each bucket and each operation's rule whose key the operator
// has named. It applies the current policy, exemptions and overrides.
//
// A restarted node has forgotten its refusals. weir why still finds a spent limit if its key consists of the account, the address
// or the params that the operator names, or if it is reported and contains them. The output names the nodes that did not answer.

// Question has what an operator knows about a customer's requests.
type Question struct {
	Subjects []Subject // Subjects has the account and the values of params, such as org=acme, that these requests have.
	IP       string    // IP is the address of a caller without an account. It is empty if it is unknown.
	Bucket   string    // Bucket restricts the question to one bucket, unless it is empty.
}

// Findings are the limits of a customer.
type Findings struct {
	Limits  []Standing // Limits has at most [maxStandings] limits: those of operations, and then those of buckets, the fullest first.
	Omitted int        // Omitted counts the further limits that did not fit into Limits.
	// Unexamined has the enforced buckets and rules in which the customer may count under a key that weir cannot know.
	// It begins with "bearer tokens of applications" if an account has a counter for each of those.
	// A name such as shop/* stands for all limits of a namespace for which this node has no valid file.
	Unexamined []string
	// Unconfirmed has the living members whose records (overrides, and the names of reported customers) have not arrived in time,
	// so that Limits may be incomplete or outdated.
	Unconfirmed []string
	// HasRuleCounts means that the customer has a count in the rule of an operation. Limits has it only if it refuses.
	HasRuleCounts bool
}

// examiner reads the counters of one question.
type examiner struct {
	Question                      // Question names the customer whose limits an operator wants to see.
	*engine.Reader                // Reader reads the counts, all under one policy and at one instant.
	engine         *engine.Engine // engine has the overrides, and runs the peeks at the rules of operations.
	// routes has the routes that list each bucket, the cheapest first, to find a route that costs more than is left.
	routes map[*policy.Bucket][]RouteCost

	hasRuleCounts bool // hasRuleCounts is true once examineOperations has found a count in the rule of an operation.
}

// Standings returns the limits that [Service.Examine] finds in buckets. Each subject must be in the key of a bucket.
func (sv *Service) Standings(ctx context.Context, subjects []Subject) ([]Standing, error) {
	if err := requireCountedBy(preview.BucketsOf(sv.engine.Policy()), subjects, "bucket"); err != nil {
		return nil, err
	}
	found, err := sv.Examine(ctx, Question{Subjects: subjects})
	return slices.DeleteFunc(found.Limits, func(s Standing) bool { return s.Rule != "" }), err
}

// Examine plans the checks of a customer's requests, as far as their keys are known, and peeks. It ignores subjects
// that no request can have. The error is that of the context.
func (sv *Service) Examine(ctx context.Context, q Question) (Findings, error) {
	isIgnored := func(s Subject) bool {
		isUnused := s.Param != "" && !sv.engine.Policy().CountsBy(s.Param)
		return isUnused || validateKey(s, "") != nil
	}
	r := &examiner{Question: q, Reader: paced(sv.engine.NewReader(ctx)), engine: sv.engine}
	r.WithPenalties = true
	r.routes = routeCosts(r.Policy.Policy)
	ofOperations, unknownRules := r.examineOperations(ctx)
	r.Subjects = slices.DeleteFunc(slices.Clone(q.Subjects), isIgnored)
	all, planned, unknown := sv.countersOf(r.Reader, &r.Question)
	hasCount := make(map[*policy.Bucket]bool)
	counts := engine.Only(all, func(c *engine.Count) bool {
		hasCount[c.Bucket] = true
		return r.asks(c.Bucket.Name) && !r.Policy.Exempts(c.Bucket, r.IP)
	})

	found := Findings{Unconfirmed: r.Lacks.Unconfirmed, HasRuleCounts: r.hasRuleCounts}
	found.Limits, found.Omitted = r.fullest(r.Read(counts))
	found.Limits = append(ofOperations, found.Limits...)
	if excess := len(found.Limits) - maxStandings; excess > 0 {
		found.Limits = found.Limits[:maxStandings]
		found.Omitted += excess
	}
	if err := r.Err(); err != nil {
		return Findings{}, err
	}
	// The names show all counters of a customer only while there is capacity for them. A ban leaves no name, so a bucket without
	// any may still refuse.
	if !sv.engine.NamesAreFull() && sv.engine.Gaps(false) == nil {
		unknown = slices.DeleteFunc(unknown, func(b *policy.Bucket) bool { return hasCount[b] })
	}
	found.Unexamined = r.unexamined(unknown, unknownRules)
	if slices.ContainsFunc(planned, r.hidesApplications) {
		found.Unexamined = slices.Insert(found.Unexamined, 0, "bearer tokens of applications")
	}
	return found, nil
}

// countersOf yields the counters of a question in their running periods. It also returns the counters among them that a request
// would lead to, and the buckets whose keys have parts that the question lacks.
func (sv *Service) countersOf(r *engine.Reader, q *Question) (iter.Seq[engine.Count], []policy.Counter, []*policy.Bucket) {
	planned, unknown := r.Policy.CountersFor(sv.engine.Keys, q.Subjects, q.IP, sv.engine.Arrival("", ""))
	reported := slices.Values([]engine.Count(nil))
	if slices.ContainsFunc(r.Policy.Buckets, q.searches) {
		reported = sv.named(r, engine.Selection{Buckets: q.searches, Subjects: q.Subjects})
	}
	return withUnnamed(reported, planned, isSameCounter), planned, unknown
}

func (q *Question) asks(bucket string) bool { return q.Bucket == "" || q.Bucket == bucket }

// searches reports whether searching the names of a bucket finds the subjects' counters, whatever other parts its key has.
func (q *Question) searches(b *policy.Bucket) bool {
	isForeign := func(s Subject) bool { return !slices.Contains(b.Subjects(), s.Param) }
	hasSubjects := len(q.Subjects) > 0 && !slices.ContainsFunc(q.Subjects, isForeign)
	isVisitor := q.IP != "" && !slices.ContainsFunc(q.Subjects, func(s Subject) bool { return s.Param == "" })
	// The names in such a bucket belong to accounts, not to this visitor.
	listsOthers := isVisitor && slices.Contains(b.Subjects(), "")
	return b.Report && hasSubjects && !listsOthers && q.asks(b.Name)
}

// hidesApplications reports whether the account may have further counters beside this one. Those belong to the bearer tokens of
// applications, and weir cannot list them.
func (r *examiner) hidesApplications(c policy.Counter) bool {
	isBearer := c.Key.Value(names.Credential) == policy.CredentialBearer
	// A penalty can outlast the period that has a name.
	listsAll := r.searches(c.Bucket) && c.Bucket.BlockFor == nil
	return isBearer && !listsAll && engine.Enforces(r.Policy.Policy, c.Bucket)
}

// unexamined returns [Findings].Unexamined, given the buckets and the rules of operations whose keys are unknown.
func (r *examiner) unexamined(unknown []*policy.Bucket, rules []string) (list []string) {
	for _, b := range unknown {
		if engine.Enforces(r.Policy.Policy, b) {
			list = append(list, b.Name)
		}
	}
	list = append(list, rules...)
	for _, rule := range r.Policy.DescriptorRules() {
		if !rule.Shadow && !rule.Limit.Unlimited {
			list = append(list, rule.Bucket)
		}
	}
	list = slices.DeleteFunc(list, func(name string) bool { return !r.asks(name) })
	if r.Bucket != "" && r.Policy.RequireAvailable(r.Bucket) != nil {
		return []string{r.Bucket}
	}
	if r.Bucket != "" {
		return list
	}
	var unavailable []string
	for _, namespace := range r.Policy.UnavailableNamespaces() {
		unavailable = append(unavailable, policy.Qualify(namespace, "*"))
	}
	return append(unavailable, list...)
}

// maxStandings bounds the limits of one customer, who may have one for each value of another param.
const maxStandings = 200

// fullest returns the fullest limits that are worth showing, and how many more there are.
func (r *examiner) fullest(counts iter.Seq[*engine.Count]) (limits []Standing, omitted int) {
	var kept []ranked
	keep := func(c ranked) {
		kept = append(kept, c)
		if len(kept) == 2*maxStandings {
			kept = heaviest(kept)
			omitted += maxStandings
		}
	}
	inUse := make(map[*policy.Bucket]bool)
	unused := make(map[*policy.Bucket]ranked) // A bucket without any use shows one of its counters.
	number := 0
	for c := range counts {
		number++
		next := ranked{*c, r.weigh(c), number}
		_, shown := unused[c.Bucket]
		if isInUse(c) {
			inUse[c.Bucket] = true
			keep(next)
		} else if !shown && r.isNotable(c) {
			unused[c.Bucket] = next
		}
	}
	for b, first := range unused {
		if !inUse[b] {
			keep(first)
		}
	}
	for _, c := range heaviest(kept) {
		limits = append(limits, r.standing(&c.Count))
	}
	return limits, omitted + len(kept) - len(limits)
}

// ranked is a count with what decides its place in [Findings].Limits.
type ranked struct {
	engine.Count
	// weight is the spent fraction of the limit. For a count that refuses, it is at least 1, plus the seconds of the wait. The
	// heaviest count is shown first.
	weight float64
	number int // number is the count's position in the stream, which orders counts of equal weight.
}

// weigh returns the spent share of a counter, plus the seconds for which it refuses.
func (r *examiner) weigh(c *engine.Count) float64 {
	share := float64(c.Used()) / float64(max(c.Check.Rule.Limit(), 1))
	if r.refuses(c) {
		return max(share, 1) + r.waitOf(c)
	}
	return share
}

// heaviest returns the first [maxStandings] counts by weight.
func heaviest(list []ranked) []ranked {
	slices.SortFunc(list, func(a, b ranked) int { return cmp.Or(cmp.Compare(b.weight, a.weight), cmp.Compare(a.number, b.number)) })
	return list[:min(len(list), maxStandings)]
}

// isInUse reports whether the customer may have used a counter. Units in a bucket that all callers share are no evidence of that.
func isInUse(c *engine.Count) bool {
	isShared := len(c.Bucket.Parts()) == 0 && len(c.Bucket.Subjects()) == 0
	isSpent := c.Used() > 0 && !isShared
	return isSpent || isUnread(c) || !c.PenaltyEnd.IsZero()
}

// isNotable reports whether a counter is worth showing although it is not in use.
func (r *examiner) isNotable(c *engine.Count) bool {
	const fewBuckets = 20 // A policy with many more would list hundreds of empty counters.
	switch {
	case r.refuses(c):
		return true
	case c.Key == "": // The counter belongs to no customer.
		return false
	case len(r.Policy.Buckets) <= fewBuckets, c.Check.Rule.Traits().Calendar:
		return true
	}
	source := r.sourceOf(c)
	return source.Override != nil || source.Extras != nil
}
