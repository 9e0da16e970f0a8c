package customers

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"
	"sync"
	"time"

	"weir/internal/clientip"
	"weir/leaky"
	"weir/policy"
)

// refusalLog remembers which requests this node has refused, so that an operator can see why a caller is
// limited. It is safe for concurrent use.
//
// It has two halves, one for callers with an account and one for addresses. So a flood of new addresses displaces no entry of an
// account. A caller belongs to one page of its half. In a full page, a new entry replaces the entry whose latest refusal is
// oldest. A full log takes 10 to 25 MB.
//
// The log is only in memory, and leaves a node only for other nodes and the admin port. It has a hash of the account. In clear
// text it has the visitor's address, the application, the route, the bucket and the values of its params, up to 320 bytes and
// none with an @. Keys of /v1/check, descriptor values and e-mail addresses stay hashes. A path that falls to "*" keeps its first
// word, as in GET /v1/users/*. An unlisted route name keeps its words and placeholders. With --show-accounts the log also has the
// accounts, including those that shadow mode would refuse.
type refusalLog struct {
	// seed is for hashing the texts in the id of an entry, such as its route and bucket. The choice of a page does not use it.
	seed                maphash.Seed
	accounts, addresses [logPages]logPage
}

const (
	logPages    = 1024
	pageEntries = 16
	remembered  = 10 * time.Minute // remembered is how long an entry stays after its latest refusal.
	maxListed   = 100              // maxListed bounds the refusals in one answer.
	maxValues   = 8                // maxValues bounds the values by which an entry can be found.
	maxParams   = 320              // maxParams bounds the bytes of Refusal.Params.
	maxAddress  = 64               // maxAddress is in bytes. A longer text is not an address.
)

// logPage holds the entries of some callers. It keeps their small counts in a separate slice, so that it finds an entry quickly:
// an attack causes many refusals of known callers.
type logPage struct {
	mu      sync.Mutex // mu protects counts and entries.
	counts  []repeats
	entries []logEntry // entries[i] is the entry whose refusals counts[i] counts. Both are zero once they are erased.
}

// repeats identifies an entry and counts its refusals.
type repeats struct {
	id    uint64 // id is a hash of the reason, the bucket, the caller, the namespace, the route and the address.
	count uint64
	last  int64 // last is the time of the latest refusal, in Unix nanoseconds of the engine's Now.
}

// logEntry is an entry of the log. It describes the refusals that have the same id in [repeats].
type logEntry struct {
	Refusal
	// caller is the hash of the caller, by which operators search for it and block it. It is 0 if the request had no valid caller.
	caller uint64
	// owner is the hash of the account, whatever the credential is, so that one search finds all its refusals. Without an account
	// it is that of the caller.
	owner uint64
	// address is the hash of the visitor's address if the bucket counts by it, and otherwise 0. A search for the address finds the
	// entry by it, even if the caller has an account.
	address uint64
	// wider is the hash of a wider block that would cover the caller: its network if it has no account, or all bearer tokens of the
	// account if it uses one. It shows whether such a block still refuses, and is 0 for other callers.
	wider     uint64
	values    []uint64 // values has the hashes by which a [Search] finds the entry: up to maxValues of the key, and its placeholders.
	blockedBy uint64   // blockedBy is the hash of the blocked param that has refused the latest request, or 0.
	// bucket is the policy's bucket as it was at the latest refusal, which shows whether an edit has restarted its counts since. It
	// is nil for operations, checks and descriptors.
	bucket *policy.Bucket
	// check is the check that has refused the latest request. A peek with it shows whether that request would still be refused. It
	// is zero if no bucket has refused.
	check leaky.Check
	// chosen has the request's time, billing day and plan, from which that peek gets its period and its present limit.
	chosen PeriodChoice
	// ownLimit is true if check has no bucket in the policy, and its request has brought the limit, so that the peek needs no
	// policy.
	ownLimit bool
}

func newRefusalLog() *refusalLog { return &refusalLog{seed: maphash.MakeSeed()} }

// add logs a refused request, and returns the Params of its entry.
func (l *refusalLog) add(r *Refused, at time.Time, rules *policy.Policy, keys policy.Keys) string {
	hasCaller := r.From.Account != "" || r.From.IP != ""
	if r.Caller == 0 && hasCaller {
		r.Caller, _ = rules.Caller(keys, r.From)
	}
	subject := r.Caller
	if r.Check != nil {
		subject = cmp.Or(subject, countID(r.Check)>>1)
	}
	if subject == 0 {
		return "" // No operator could ask for this refusal.
	}
	half := &l.accounts
	if r.From.Account == "" {
		half = &l.addresses
	}
	id := subject
	if len(r.Values) > 0 {
		id += countID(r.Check)
	}
	for _, text := range [...]string{string(r.Reason), r.Bucket, r.Route, clientip.Canonical(r.From.IP)} {
		id = id*0x9e3779b97f4a7c15 ^ maphash.String(l.seed, text)
	}
	if r.Namespace != "" {
		id = id*0x9e3779b97f4a7c15 ^ maphash.String(l.seed, r.Namespace)
	}
	if len(r.Unlisted) > 0 {
		id += maphash.Bytes(l.seed, r.Unlisted)
	}
	now := at.UnixNano()
	p := &half[subject%logPages]
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.counts, func(t repeats) bool { return t.id == id })
	if i < 0 || now-p.counts[i].last >= int64(remembered) {
		i = p.begin(i, id)
		p.entries[i] = r.newEntry(at, rules, keys)
	}
	if known := &p.entries[i]; known.isOfOtherCount(r.Check) {
		*known = r.newEntry(known.First, rules, keys) // An edit may have changed the parts of the key.
	}
	t := &p.counts[i]
	t.count++
	t.last = now
	p.entries[i].blockedBy = r.blockedBy
	if r.Check != nil {
		p.entries[i].bucket = r.OfPolicy
		p.entries[i].check = *r.Check
		p.entries[i].chosen = r.Chosen
		p.entries[i].ownLimit = r.OwnLimit
	}
	return p.entries[i].Params
}

// isOfOtherCount reports whether the entry is about a policy's bucket, but about another count than c. c may be nil.
func (r *logEntry) isOfOtherCount(c *leaky.Check) bool {
	return c != nil && r.bucket != nil && countID(c) != countID(&r.check)
}

// countID identifies the count of a check in the log. It is the fingerprint, except that all periods of one key share an ID if
// they last under a minute. One busy key would otherwise fill the log with an entry for each second.
func countID(c *leaky.Check) uint64 {
	if c.Rule.IsSubMinutePeriod() {
		return cmp.Or(c.Zoned.Fingerprint, c.Fingerprint)
	}
	return c.Fingerprint
}

// begin resets a place of the page for a new entry, and returns its index. It reuses the place i. If i is negative, it takes a
// free place, or in a full page the place of the entry whose latest refusal is oldest.
func (p *logPage) begin(i int, id uint64) int {
	switch {
	case i >= 0:
	case len(p.counts) < pageEntries:
		i = len(p.counts)
		p.counts = append(p.counts, repeats{})
		p.entries = append(p.entries, logEntry{})
	default:
		i = 0
		for n := range p.counts {
			if p.counts[n].last < p.counts[i].last {
				i = n
			}
		}
	}
	p.counts[i] = repeats{id: id}
	return i
}

// pages returns all pages.
func (l *refusalLog) pages() iter.Seq[*logPage] {
	return func(yield func(*logPage) bool) {
		for i := range logPages {
			if !yield(&l.accounts[i]) || !yield(&l.addresses[i]) {
				return
			}
		}
	}
}

// erase erases the entries that are too old, because they contain private data.
func (l *refusalLog) erase(now time.Time) {
	for p := range l.pages() {
		p.mu.Lock()
		for i := range p.counts {
			if now.UnixNano()-p.counts[i].last >= int64(remembered) {
				p.counts[i], p.entries[i] = repeats{}, logEntry{}
			}
		}
		p.mu.Unlock()
	}
}

// of returns the entries of a caller, an owner, an address or a network, the latest first.
func (l *refusalLog) of(hash uint64, now time.Time) []logEntry {
	return l.latest(now, func(r *logEntry) bool { return r.isOf(hash) })
}

func (r *logEntry) isOf(hash uint64) bool {
	isInNetwork := r.Credential == "" && r.wider == hash
	return r.owner == hash || r.caller == hash || r.address == hash || isInNetwork
}

// accountOf returns the Account in the entries of a caller.
func (l *refusalLog) accountOf(caller uint64) string {
	p := &l.accounts[caller%logPages]
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.entries {
		if p.entries[i].caller == caller {
			return p.entries[i].Account
		}
	}
	return ""
}

// refusedCustomer has what an entry of the log says about its customer in clear text, so that operators can search for a part of
// it. account is empty unless the node shows accounts. params has the params of the bucket's key as a URL's query, such as
// org=acme.
type refusedCustomer struct{ account, params string }

// customers returns what the entries say about customers in clear text.
func (l *refusalLog) customers(now time.Time) (all []refusedCustomer) {
	for p := range l.pages() {
		p.mu.Lock()
		for i, t := range p.counts {
			name := refusedCustomer{p.entries[i].Account, p.entries[i].Params}
			if now.UnixNano()-t.last < int64(remembered) && name != (refusedCustomer{}) {
				all = append(all, name)
			}
		}
		p.mu.Unlock()
	}
	return all
}

// latest returns the entries that match, the latest first.
func (l *refusalLog) latest(now time.Time, match func(*logEntry) bool) []logEntry {
	order := func(a, b logEntry) int { return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Bucket, b.Bucket), -1) }
	var found []logEntry
	for p := range l.pages() {
		p.mu.Lock()
		for i, t := range p.counts {
			if now.UnixNano()-t.last >= int64(remembered) || !match(&p.entries[i]) {
				continue
			}
			r := p.entries[i]
			r.Last = time.Unix(0, t.last)
			r.Count = t.count
			at, _ := slices.BinarySearchFunc(found, r, order)
			found = slices.Insert(found, at, r)[:min(len(found)+1, maxListed)]
		}
		p.mu.Unlock()
	}
	return found
}
