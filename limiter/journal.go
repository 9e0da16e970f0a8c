package limiter

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/clientip"
	"weir/leaky"
	"weir/policy"
)

// journal remembers which requests this node has refused, so that an operator can see why a caller is
// limited. It is safe for concurrent use.
//
// It has two halves, one for callers with an account and one for addresses. So a flood of new addresses
// displaces no record of an account. A caller belongs to one page of its half. In a full page, a new
// record replaces the one whose latest refusal is oldest. A full journal takes about 10 MB.
type journal struct {
	seed                maphash.Seed
	accounts, addresses [journalPages]journalPage
}

const (
	journalPages = 1024
	pageRecords  = 16
	remembered   = 10 * time.Minute // after the latest refusal
	maxListed    = 100              // refusals in one answer
	maxValues    = 8                // by which a record can be found
	maxAddress   = 64               // bytes; a longer text is no address
)

// journalPage keeps the tallies apart from the records, so that it finds one quickly: an attack causes
// many refusals of known callers.
type journalPage struct {
	mu      sync.Mutex
	tallies []tally
	records []record // with the same indexes
}

// tally identifies a record and counts its refusals.
type tally struct {
	id    uint64 // hash of the reason, the bucket, the caller, the route and the address
	count uint64
	last  int64 // Unix nanoseconds
}

// record describes equal refusals.
type record struct {
	Refusal
	caller   uint64
	owner    uint64      // hash of the account, whatever the credential is; otherwise the caller
	values   []uint64    // hashes of each value of the bucket's key, and of all together
	check    leaky.Check // of the latest refusal; zero without a bucket
	ownLimit bool        // the request brought the limit of the check along
}

// Refusal describes requests that were refused for the same reason.
type Refusal struct {
	Reason      Reason    `json:"reason"`
	Bucket      string    `json:"bucket"`      // that refused, or operation/rule; empty if none did
	Credential  string    `json:"credential"`  // of the account, if it is known
	Application string    `json:"application"` // of a bearer token
	Route       string    `json:"route"`       // empty if the request had none
	IP          string    `json:"ip"`          // of the client, as the API server sent it
	Count       uint64    `json:"count"`
	First       time.Time `json:"first"`
	Last        time.Time `json:"last"`
	RetryAfter  float64   `json:"retry_after"` // seconds for which such a request would be refused now
}

// refused is a request that has just been refused. Its texts may change after the call.
type refused struct {
	reason     Reason
	bucket     string
	check      *leaky.Check // nil without bucket
	ownLimit   bool
	route      string
	credential string
	from       *policy.Caller
	caller     uint64         // its hash, which covers account, credential and application; add computes it if it is 0
	values     []policy.Entry // of the bucket's key, besides the caller
}

// noCaller is the caller of checks and descriptors.
var noCaller policy.Caller

func newJournal() *journal { return &journal{seed: maphash.MakeSeed()} }

// add records a refused request.
func (j *journal) add(r *refused, at time.Time, rules *policy.Policy, keys policy.Keys) {
	if r.caller == 0 && (r.from.Account != "" || r.from.IP != "") {
		r.caller, _ = rules.Caller(keys, r.from)
	}
	subject := r.caller
	if len(r.values) > 0 {
		subject = cmp.Or(subject, r.check.Fingerprint>>1)
	}
	if subject == 0 {
		return // no operator could ask for it
	}
	half := &j.accounts
	if r.from.Account == "" {
		half = &j.addresses
	}
	id := subject
	if len(r.values) > 0 {
		id += r.check.Fingerprint
	}
	for _, text := range [...]string{string(r.reason), r.bucket, r.route, clientip.Trim(r.from.IP)} {
		id = id*0x9e3779b97f4a7c15 ^ maphash.String(j.seed, text)
	}
	now := at.UnixNano()
	p := &half[subject%journalPages]
	p.mu.Lock()
	defer p.mu.Unlock()
	i := p.find(id)
	if i < 0 || now-p.tallies[i].last >= int64(remembered) {
		i = p.begin(i, id)
		p.records[i] = r.record(at, rules, keys)
	}
	t := &p.tallies[i]
	t.count++
	t.last = now
	if r.check != nil {
		p.records[i].check, p.records[i].ownLimit = *r.check, r.ownLimit
	}
}

// find returns the index of the record with that ID, or -1.
func (p *journalPage) find(id uint64) int {
	for i := range p.tallies {
		if p.tallies[i].id == id {
			return i
		}
	}
	return -1
}

// begin returns the index for a new record: the given one, a free one, or that of the oldest record.
func (p *journalPage) begin(i int, id uint64) int {
	switch {
	case i >= 0:
	case len(p.tallies) < pageRecords:
		i = len(p.tallies)
		p.tallies, p.records = append(p.tallies, tally{}), append(p.records, record{})
	default:
		i = 0
		for n := range p.tallies {
			if p.tallies[n].last < p.tallies[i].last {
				i = n
			}
		}
	}
	p.tallies[i] = tally{id: id}
	return i
}

// record returns the record that begins with this request.
func (r *refused) record(at time.Time, rules *policy.Policy, keys policy.Keys) record {
	ip := clientip.Trim(r.from.IP)
	if len(ip) > maxAddress {
		ip = ""
	}
	var values []uint64
	if len(r.values) > 0 {
		values = []uint64{keys.Values(r.values...)}
	}
	for _, v := range r.values[:min(len(r.values), maxValues)] {
		values = append(values, keys.Values(v))
	}
	return record{caller: r.caller, values: values, owner: rules.Owner(keys, r.from), Refusal: Refusal{
		Reason: r.reason, Bucket: r.bucket, Route: strings.Clone(r.route), IP: strings.Clone(ip), First: at,
		Credential: strings.Clone(r.credential), Application: strings.Clone(r.from.Application),
	}}
}

// pages returns all pages.
func (j *journal) pages() iter.Seq[*journalPage] {
	return func(yield func(*journalPage) bool) {
		for i := range journalPages {
			if !yield(&j.accounts[i]) || !yield(&j.addresses[i]) {
				return
			}
		}
	}
}

// erase erases the records that are too old, because they contain private data.
func (j *journal) erase(now time.Time) {
	for p := range j.pages() {
		p.mu.Lock()
		for i := range p.tallies {
			if now.UnixNano()-p.tallies[i].last >= int64(remembered) {
				p.tallies[i], p.records[i] = tally{}, record{}
			}
		}
		p.mu.Unlock()
	}
}

// of returns the records of a caller or an owner, the latest first.
func (j *journal) of(hash uint64, now time.Time) []record {
	var found []record
	for p := range j.pages() {
		found = p.appendOf(found, hash, now)
	}
	slices.SortStableFunc(found, func(a, b record) int { return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Bucket, b.Bucket)) })
	return found[:min(len(found), maxListed)]
}

func (p *journalPage) appendOf(found []record, hash uint64, now time.Time) []record {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, r := range p.records {
		t := &p.tallies[i]
		if r.Last = time.Unix(0, t.last); r.owner != hash && r.caller != hash && !slices.Contains(r.values, hash) || now.Sub(r.Last) >= remembered {
			continue
		}
		r.Count = t.count
		found = append(found, r)
	}
	return found
}
