package preview

import (
	"cmp"
	"hash/maphash"
	"iter"
	"maps"
	"math"
	"slices"

	"weir/internal/english"
	"weir/internal/records"
	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// comparison adds up what a change does to counters, by comparing their limits in two worlds.
//
// A world is a policy with its overrides. A customer is locked out if a limit admits a unit now and none after the change, and
// freed in the opposite case.
type comparison struct {
	*reader
	next world // next is the world after the change. The reader has the world in force.
	// single means that the change concerns one customer, all of whose limits are of interest. searched, seen, refused and unknown
	// are reported only then.
	single bool

	effect Effect // effect is the result. It collects warnings from the start, and gets its numbers at the end.
	// buckets has the customers whose limit falls or rises, or who are locked out or freed, by the name of the bucket.
	buckets          map[string]*totals
	lockedOut, freed headcount // lockedOut and freed count each such customer once, over all buckets.
	// examples has the fullest counters of each rank, which become [Effect].Changes. The ranks are: locked out, freed, otherwise
	// changed, and still refused.
	examples  [ranks][]example
	continues map[*policy.Bucket]bool // continues caches, for each bucket in force, whether the next world keeps its counts.
	unread    int                     // unread is the number of counters for which no holder has answered.
	// searched is true if weir could have found a count of the customer. Only then is it worth reporting that seen is false.
	searched bool
	seen     bool // seen is true if weir has found a count of the customer, or could not read one.
	refused  bool // refused is true if some limit refuses in the next world.
	unknown  bool // unknown is true if some limit can refuse in the next world, and its count is unknown.
	// bansRest is true if the change locks a single customer out of a partial counter, which stands for all its counters in a
	// bucket whose key has further parts. lockedOut does not include that counter, but the result then shows at least one
	// customer.
	bansRest bool
}

// totals counts the customers of one bucket whose limit changes. lower and higher have those whose limit falls or rises. lockedOut
// has those whom the bucket admits now and would refuse after the change, by their usage or by a limit of 0. freed has the
// opposite.
type totals struct{ lower, higher, lockedOut, freed headcount }

// These are the ranks of examples, in the order in which they are shown.
const (
	locksOut = iota
	frees
	differs
	refusesStill
	ranks
)

// example is a counter with its states.
type example struct {
	counter
	was, is State // The two states are those of the limit before and after the change.
}

func (v *Previewer) newComparison(r *engine.Reader) *comparison {
	c := &comparison{reader: v.newReader(r), buckets: make(map[string]*totals), continues: make(map[*policy.Bucket]bool)}
	c.WithPenalties = true
	return c
}

// successor returns the bucket of the next world that has the same name, or nil.
func (c *comparison) successor(b *policy.Bucket) *policy.Bucket {
	next, _ := c.next.policy.BucketOrGlobal(b.Name)
	return next
}

func (c *comparison) keepsCounts(b *policy.Bucket) bool {
	keeps, known := c.continues[b]
	if !known {
		next := c.successor(b)
		keeps = next != nil && next.KeepsCountsOf(b)
		c.continues[b] = keeps
	}
	return keeps
}

// compare reads and adds up the counters that the change concerns.
func (c *comparison) compare(counters iter.Seq[counter]) {
	c.read(engine.Only(counters, c.matters), c.addCounter)
}

// matters sets both limits of a counter, and reports whether its count is of interest.
func (c *comparison) matters(k *counter) bool {
	k.before, k.after = c.limitsOf(k.Bucket, k.claim(), k.subjects)
	if c.single || k.before != k.after || !c.keepsCounts(k.Bucket) {
		return true
	}
	return !k.Bucket.Report && c.mayDiffer(k.Bucket, k.subjects)
}

func (c *comparison) limitsOf(b *policy.Bucket, claim policy.Claim, subjects []override.Subject) (before, after limit) {
	return c.world.limitOf(b, claim, subjects), c.next.limitOf(c.successor(b), claim, subjects)
}

// mayDiffer reports whether a customer's limit changes for requests without flags, or with any one.
func (c *comparison) mayDiffer(b *policy.Bucket, subjects []override.Subject) bool {
	differs := func(flags ...string) bool {
		before, after := c.limitsOf(b, claimOf(b, flags...), subjects)
		return before != after
	}
	return differs() || slices.ContainsFunc(b.Flags, func(f policy.FlagLimit) bool { return differs(f.Flag) })
}

// guessFlag reconsiders a counter that is not reported, and whose plan weir therefore does not know. A count above its limit
// suggests that the requests bring a flag. If the change locks out requests with some flag, the counter gets that flag's limits.
func (c *comparison) guessFlag(k *counter) {
	if k.Bucket.Report || k.content.units <= k.before.Limit || !c.keepsCounts(k.Bucket) {
		return
	}
	for _, f := range k.Bucket.Flags {
		before, after := c.limitsOf(k.Bucket, claimOf(k.Bucket, f.Flag), k.subjects)
		if !before.refuses(k.content) && after.refuses(k.content) {
			k.before, k.after = before, after
			return
		}
	}
}

// addCounter adds a counter that has been read to the totals and the examples.
func (c *comparison) addCounter(k *counter) {
	c.guessFlag(k)
	left := k.content
	if !c.keepsCounts(k.Bucket) {
		left = content{}
	}
	e := example{*k, k.before.state(k.content), k.after.state(left)}
	if k.isUnread() {
		c.unread++
	}
	if k.partial && !k.Bucket.Report && k.after.isStricter(&k.before) && !k.after.bans() {
		c.leaveUnchecked(k.Bucket.Name, "a limit is lowered, and weir cannot list the other parts of the key")
	}
	c.searched = c.searched || !k.partial || k.Bucket.Report
	c.seen = c.seen || k.isUnread() || k.isHidden || k.hasBegun() || c.hasEarlierPeriod(k)
	c.refused = c.refused || e.is.Refuses
	if k.isUnknown() && k.after.canRefuse() {
		c.unknown = true
	}

	if c.single {
		c.compareByPlan(k)
	}

	b := c.totalsOf(k.Bucket.Name)
	switch {
	case k.after.isLower(&k.before):
		b.lower.add(k)
	case k.before.isLower(&k.after):
		b.higher.add(k)
	}
	switch {
	case e.is.Refuses && !e.was.Refuses:
		b.lockedOut.add(k)
		// A partial counter stands for other counters of the same customer, so it must not count as a further customer.
		if k.partial && c.single {
			c.bansRest = true
		} else {
			c.lockedOut.add(k)
		}
		c.keep(locksOut, &e)
	case e.was.Refuses && !e.is.Refuses:
		b.freed.add(k)
		c.freed.add(k)
		c.keep(frees, &e)
	case !c.single:
	case e.was != e.is, k.changesCalendar():
		c.keep(differs, &e)
	case e.is.Refuses:
		c.keep(refusesStill, &e)
	}
}

func (c *comparison) hasEarlierPeriod(k *counter) bool {
	return k.Name != "" && len(c.engine.Names.Periods(k.Name.Fingerprint())) > 0
}

func (c *counter) changesCalendar() bool {
	return c.before.BillingDay != c.after.BillingDay || c.before.Zone != c.after.Zone
}

func (c *comparison) totalsOf(bucket string) *totals {
	if c.buckets[bucket] == nil {
		c.buckets[bucket] = new(totals)
	}
	return c.buckets[bucket]
}

// keep keeps an example if it is among the fullest of its rank. For a single customer, it also keeps the fullest of each bucket.
func (c *comparison) keep(rank int, e *example) {
	most := few
	if c.single {
		most = math.MaxInt // dropSpare bounds the list instead.
	}
	// An account has a counter for each kind of credential. One of the empty ones stands for all.
	isTwin := func(other example) bool {
		return other.Bucket == e.Bucket && other.content.isEmpty() && slices.Equal(other.subjects, e.subjects)
	}
	if e.content.isEmpty() && slices.ContainsFunc(c.examples[rank], isTwin) {
		return
	}
	c.examples[rank] = insert(c.examples[rank], *e, most, func(a, b example) int {
		return cmp.Or(cmp.Compare(b.content.units, a.content.units), cmp.Compare(a.Bucket.Index, b.Bucket.Index), cmp.Compare(a.Key, b.Key))
	})
	c.examples[rank] = dropSpare(c.examples[rank])
}

// dropSpare removes one example if there are too many. It chooses the last example whose bucket has a fuller one.
func dropSpare(examples []example) []example {
	const ofOneCustomer = 20
	if len(examples) <= ofOneCustomer {
		return examples
	}
	for i, e := range slices.Backward(examples) {
		if slices.ContainsFunc(examples[:i], func(other example) bool { return other.Bucket == e.Bucket }) {
			return slices.Delete(examples, i, i+1)
		}
	}
	return examples
}

// finish returns the effect.
func (c *comparison) finish() *Effect {
	stopped := c.Err() != nil
	e := &c.effect
	e.LockedOut = c.lockedOut.count()
	if c.bansRest {
		e.LockedOut = max(e.LockedOut, 1)
	}
	e.Freed = c.freed.count()
	for _, name := range slices.Sorted(maps.Keys(c.buckets)) {
		t := c.buckets[name]
		if b := (Bucket{name, t.lower.count(), t.higher.count(), t.lockedOut.count(), t.freed.count()}); b != (Bucket{Name: name}) {
			e.Buckets = append(e.Buckets, b)
		}
	}
	for _, examples := range c.examples {
		for i := range examples {
			e.Changes = append(e.Changes, c.describe(&examples[i]))
		}
	}
	if c.single {
		e.Customer = &Customer{Refused: c.refused, Unknown: c.unknown || stopped, Unseen: c.searched && !c.seen && !stopped}
	}
	if c.unread > 0 {
		const cause = " could not be read, because a node did not answer or is full; see weir status"
		e.Incomplete = append(e.Incomplete, english.Plural(int64(c.unread), "count")+cause)
	}
	for _, namespace := range c.world.policy.UnavailableNamespaces() {
		e.Incomplete = append(e.Incomplete, "this node has no valid file for the namespace "+namespace+
			", and has examined none of its limits")
	}
	if stopped {
		e.Incomplete = append(e.Incomplete, "the node ran out of time before it had read all counts")
		return e
	}
	e.Incomplete = append(e.Incomplete, records.DescribeUnconfirmed(c.Lacks.Unconfirmed)...)
	e.Incomplete = append(e.Incomplete, records.DescribePending(c.Lacks.Pending)...)
	return e
}

func (c *comparison) describe(e *example) Change {
	isKnown := e.Bucket.Report || e.after.Overridden || !c.engine.MayBringLimit(e.Bucket)
	change := Change{
		Bucket: e.Bucket.Name, Key: maps.Collect(e.Key.All()), Before: e.was, After: e.is, Assumed: !isKnown,
		Unknown: e.isUnknown(),
	}
	if !change.Unknown && !e.before.drains() {
		change.Used = new(e.content.units)
	}
	if e.is.Refuses && e.after.isPenalized(e.content) {
		change.BlockedUntil = e.content.penaltyEnd
	}
	if !e.Bucket.Period.IsZero() {
		change.Ends = c.periodEnd(&e.counter)
	}
	if c.single && e.changesCalendar() {
		change.Calendar = &Calendar{BillingDay: e.after.BillingDay, Zone: e.after.Zone}
		if e.hasBegun() {
			change.Calendar.From = change.Ends
		}
	}
	return change
}

// headcount counts distinct customers. hashes has the hash of the customer of each counter that is added, which takes eight bytes.
// count removes the repetitions.
type headcount struct{ hashes []uint64 }

var seed = maphash.MakeSeed()

// add adds the customer of a counter: the subjects in its key, whatever their order.
func (c *headcount) add(k *counter) {
	var sum uint64
	for _, s := range k.subjects {
		sum += maphash.Comparable(seed, s)
	}
	if len(k.subjects) == 0 {
		sum = maphash.String(seed, string(k.Key))
	}
	c.hashes = append(c.hashes, sum)
}

func (c *headcount) count() int {
	slices.Sort(c.hashes)
	c.hashes = slices.Compact(c.hashes)
	return len(c.hashes)
}
