package customers

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/records/names"
	"weir/internal/records/override"
	"weir/policy"
)

// A list is complete only if every living member has confirmed that this node has the names that it had when the list
// began. The list waits up to 30 seconds for those names, but gives up on a member after five seconds without an
// answer. A member that fails while the others run makes no list incomplete, because its replicas have its counts.
//
// A running period shows the limit that applies now, with the overrides in force. A period that has ended shows the
// limit of its last take, and a late charge or refund has that limit, too, unless it was a ban.

// UsageList has counts, the fullest first. It takes 48 bytes for each.
type UsageList struct {
	Unread int // Unread is the number of counts for which no holder has answered. The list lacks them.
	// Waiting is 0 unless the list may lack customers whose names (the records by which it finds their counts) this node does not
	// have. It adds up four causes: the names that have no record yet, the dropped counts that may have had a name, the members in
	// Unconfirmed, and the namespaces in Unavailable. So a program need test only this field, and must subtract those two lengths
	// to get a number of customers.
	Waiting int
	Omitted int // Omitted is the number of counts after the [UsageQuery].Top fullest.

	// Unconfirmed has the living members whose names have not arrived in time. Each adds one to Waiting.
	Unconfirmed []string

	// Unavailable has the namespaces for which this node has no valid file, so that the list lacks their buckets. Each adds
	// one to Waiting.
	Unavailable []string

	// ReportedLate has the buckets that may lack customers, because the period may have begun before report was added.
	ReportedLate []string

	policy    *policy.Policy  // policy is the policy under which the counts were read. At finds each row's bucket and period in it.
	overrides *override.Index // overrides has the node's overrides, from which At works out each row's plan.
	// ended has the records of expired overrides that previous periods may have had, so that At shows the plan of that time. It is
	// nil for a list of running periods.
	ended map[Subject][]records.Record
	// read is when the reading of the counts began, by the engine's Now. For a running period, At shows the plan as of that
	// instant.
	read time.Time
	rows []usageRow // rows has the counts in a compact form, which At expands.
	// parts has the sorted names of the parts of the keys, such as account and org, which are the columns of a table.
	parts []string
}

// usageRow is one count of a [UsageList], in a compact form.
type usageRow struct {
	name names.Name // name encodes the count's bucket, readable key and period.
	// fingerprint is the hash of the count's key, which orders equally full rows. It is copied from name, so that sorting need not
	// load the name.
	fingerprint uint64
	used, limit int64
	unlimited   bool // unlimited is true if the customer's plan is unlimited. limit is then the highest that the bucket can have.
}

// UsagePosition is a place in a [UsageList]. It also has a meaning in a later list.
type UsagePosition struct {
	Share float64 // Share is the used fraction of the limit. It is 1 for a ban.
	Key   uint64  // Key is the fingerprint of the counter, which orders equal shares.
}

func (r *usageRow) share() float64 {
	if r.limit == 0 { // A ban counts as full.
		return 1
	}
	return float64(r.used) / float64(r.limit)
}

func (r *usageRow) position() UsagePosition { return UsagePosition{r.share(), r.fingerprint} }

func (p UsagePosition) compare(other UsagePosition) int {
	return cmp.Or(cmp.Compare(other.Share, p.Share), cmp.Compare(p.Key, other.Key))
}

// Len returns the number of counts.
func (u *UsageList) Len() int { return len(u.rows) }

// At returns a count and its position.
func (u *UsageList) At(i int) (Usage, UsagePosition) {
	r := &u.rows[i]
	b := u.policy.BucketOf(r.name)
	return Usage{
		Bucket: b.Name, Key: maps.Collect(r.name.Key().All()), Used: r.used, Limit: r.limit, Unlimited: r.unlimited,
		Starts: time.Unix(r.name.Starts(), 0).UTC(), Ends: time.Unix(u.policy.Ends(b, r.name), 0).UTC(),
		Plan: u.policy.FlagOf(r.name, u.overridesOf(r.name), u.read),
	}, r.position()
}

// overridesOf returns an index that has the overrides of a counter's subjects, with those that have ended.
func (u *UsageList) overridesOf(n names.Name) *override.Index {
	subjects := policy.SubjectsOf(n.Key())
	if !slices.ContainsFunc(subjects, func(s Subject) bool { return u.ended[s] != nil }) {
		return u.overrides
	}
	all := new(override.Index)
	for _, s := range subjects {
		for _, r := range u.ended[s] {
			_ = all.Set(r.Key, r.Value) // The node has ignored an invalid override, too.
		}
		for _, o := range u.overrides.Terms(s, 0).Overrides() {
			_ = all.Set(o.Encode()) // The override was just decoded.
		}
	}
	return all
}

// After returns the index of the first count after a position.
func (u *UsageList) After(p UsagePosition) int {
	i, found := slices.BinarySearchFunc(u.rows, p, func(r usageRow, p UsagePosition) int { return r.position().compare(p) })
	if found {
		i++
	}
	return i
}

// KeysUpTo returns a checksum of the counters up to a position, which is the sum of their keys. It is the same in two lists if
// these have the same counters there, in whatever order.
func KeysUpTo(u *UsageList, p UsagePosition) (sum uint64) {
	for i := range u.After(p) {
		sum += u.rows[i].fingerprint
	}
	return sum
}

// Parts returns the sorted names of the parts that the keys have, including the keys of omitted counts. An empty list has the
// parts that the policy gives to its buckets. The caller must not change them.
func (u *UsageList) Parts() []string { return u.parts }

func (u *UsageList) mayLack(g records.Gathered) {
	u.Unconfirmed = g.Unconfirmed
	u.Waiting = g.Pending + len(g.Unconfirmed)
}

// add adds a row. A positive top bounds the list's memory: it then holds at most twice as many rows.
func (u *UsageList) add(r usageRow, top int) {
	for part := range r.name.Key().All() {
		if at, known := slices.BinarySearch(u.parts, part); !known {
			u.parts = slices.Insert(u.parts, at, part)
		}
	}
	if u.Omitted > 0 && r.position().compare(u.rows[top-1].position()) > 0 {
		u.Omitted++
		return
	}
	u.rows = append(u.rows, r)
	if len(u.rows) == 2*top {
		u.rank(top)
	}
}

// rank sorts the rows, and omits those after a positive top.
func (u *UsageList) rank(top int) {
	var pacer fair.Pacer
	slices.SortFunc(u.rows, func(a, b usageRow) int {
		pacer.Step()
		return a.position().compare(b.position())
	})
	if top > 0 && len(u.rows) > top {
		u.Omitted += len(u.rows) - top
		u.rows = u.rows[:top]
	}
}

// fingerprints returns the sorted fingerprints of the list's counters. A nil list has none.
func (u *UsageList) fingerprints() []uint64 {
	if u == nil {
		return nil
	}
	all := make([]uint64, len(u.rows))
	for i := range u.rows {
		all[i] = u.rows[i].fingerprint
	}
	slices.Sort(all)
	return all
}
