package limiter

import (
	"cmp"
	"hash/maphash"
	"iter"
	"net/url"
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
// record replaces the one whose latest refusal is oldest. A full journal takes 10 to 20 MB.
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
	maxParams    = 128              // bytes of Refusal.Params
	maxAddress   = 64               // bytes; a longer text is no address
)

// journalPage keeps the tallies apart from the records, so that it finds one quickly: an attack causes
// many refusals of known callers.
type journalPage struct {
	mu      sync.Mutex
	tallies []repeats
	records []record // with the same indexes
}

// repeats identifies a record and counts its refusals.
type repeats struct {
	id    uint64 // hash of the reason, the bucket, the caller, the route and the address
	count uint64
	last  int64 // Unix nanoseconds
}

// record describes equal refusals.
type record struct {
	Refusal
	caller    uint64
	owner     uint64       // hash of the account, whatever the credential is; otherwise the caller
	address   uint64       // hash of the client's address, if the bucket counts by it
	values    []uint64     // hashes of each value of the bucket's key
	blockedBy uint64       // hash of the blocked param, if that has refused
	check     leaky.Check  // of the latest refusal; zero without a bucket
	chosen    periodChoice // what has chosen the period and the limit of that check
	ownLimit  bool         // the check has no bucket in the policy, and its request has brought the limit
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

	// BlockedUntil is the end of the block that the bucket's block_for has started, if one lasts.
	BlockedUntil time.Time `json:"blocked_until,omitzero"`

	// Params are the parts params.NAME of the bucket's key, in the form of a URL's query. They are left
	// out if they are long, or if one may be an e-mail address.
	Params string `json:"params,omitempty"`
}

// refused is a request that has just been refused. Its texts may change after the call.
type refused struct {
	reason     Reason
	bucket     string
	check      *leaky.Check // nil without bucket
	chosen     periodChoice
	ownLimit   bool
	blockedBy  uint64
	route      string
	credential string
	from       *policy.Caller
	caller     uint64           // its hash, which covers account, credential and application; add computes it if it is 0
	values     []policy.Entry   // of the bucket's key, besides the caller
	parts      []policy.KeyPart // of that key; nil for checks and descriptors
	unlisted   []byte           // replaces the route, unless it is empty
}

// setKey notes the key of a bucket or an operation's rule, and the params that it names.
func (r *refused) setKey(parts []policy.KeyPart, names []string, params policy.Params) {
	r.parts = parts
	for _, name := range names {
		r.values = append(r.values, policy.Entry{Key: name, Value: params[name]})
	}
}

// params returns the values that may be kept as text, see [Refusal].
func (r *refused) params() string {
	var pairs []string
	for _, v := range r.values {
		if r.parts == nil || strings.Contains(v.Value, "@") {
			return ""
		}
		pairs = append(pairs, url.QueryEscape(v.Key)+"="+url.QueryEscape(v.Value))
	}
	if text := strings.ReplaceAll(strings.Join(pairs, "&"), "+", "%20"); len(text) <= maxParams {
		return text
	}
	return ""
}

// noCaller is the caller of checks and descriptors.
var noCaller policy.Caller

func newJournal() *journal { return &journal{seed: maphash.MakeSeed()} }

// add records a refused request, and returns the Params of its record.
func (j *journal) add(r *refused, at time.Time, rules *policy.Policy, keys policy.Keys) string {
	if r.caller == 0 && (r.from.Account != "" || r.from.IP != "") {
		r.caller, _ = rules.Caller(keys, r.from)
	}
	subject := r.caller
	if r.check != nil {
		subject = cmp.Or(subject, r.check.Fingerprint>>1)
	}
	if subject == 0 {
		return "" // no operator could ask for it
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
	if len(r.unlisted) > 0 {
		id += maphash.Bytes(j.seed, r.unlisted)
	}
	now := at.UnixNano()
	p := &half[subject%journalPages]
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.tallies, func(t repeats) bool { return t.id == id })
	if i < 0 || now-p.tallies[i].last >= int64(remembered) {
		i = p.begin(i, id)
		p.records[i] = r.record(at, rules, keys)
	}
	t := &p.tallies[i]
	t.count++
	t.last = now
	p.records[i].blockedBy = r.blockedBy
	if r.check != nil {
		p.records[i].check, p.records[i].chosen, p.records[i].ownLimit = *r.check, r.chosen, r.ownLimit
	}
	return p.records[i].Params
}

// begin returns the index for a new record: the given one, a free one, or that of the oldest record.
func (p *journalPage) begin(i int, id uint64) int {
	switch {
	case i >= 0:
	case len(p.tallies) < pageRecords:
		i = len(p.tallies)
		p.tallies, p.records = append(p.tallies, repeats{}), append(p.records, record{})
	default:
		i = 0
		for n := range p.tallies {
			if p.tallies[n].last < p.tallies[i].last {
				i = n
			}
		}
	}
	p.tallies[i] = repeats{id: id}
	return i
}

// record returns the record that begins with this request.
func (r *refused) record(at time.Time, rules *policy.Policy, keys policy.Keys) record {
	ip := clientip.Trim(r.from.IP)
	if len(ip) > maxAddress {
		ip = ""
	}
	var values []uint64
	for _, v := range r.values[:min(len(r.values), maxValues)] {
		values = append(values, keys.Values(v))
	}
	var address uint64
	if slices.ContainsFunc(r.parts, func(p policy.KeyPart) bool { return p == policy.KeyIP || p == policy.KeyIP64 || p == policy.KeySubnet }) {
		address = rules.Owner(keys, &policy.Caller{IP: ip})
	}
	return record{caller: r.caller, address: address, values: values, owner: rules.Owner(keys, r.from), Refusal: Refusal{
		Reason: r.reason, Bucket: r.bucket, Route: strings.Clone(cmp.Or(string(r.unlisted), r.route)), IP: strings.Clone(ip), First: at,
		Credential: strings.Clone(r.credential), Application: strings.Clone(r.from.Application), Params: r.params(),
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
				p.tallies[i], p.records[i] = repeats{}, record{}
			}
		}
		p.mu.Unlock()
	}
}

// of returns the records of a caller, an owner or an address, the latest first.
func (j *journal) of(hash uint64, now time.Time) []record {
	return j.latest(now, func(r *record) bool { return r.owner == hash || r.caller == hash || r.address == hash })
}

// latest returns the records that match, the latest first.
func (j *journal) latest(now time.Time, match func(*record) bool) []record {
	order := func(a, b record) int { return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Bucket, b.Bucket), -1) }
	var found []record
	for p := range j.pages() {
		p.mu.Lock()
		for i, t := range p.tallies {
			if now.UnixNano()-t.last >= int64(remembered) || !match(&p.records[i]) {
				continue
			}
			r := p.records[i]
			r.Last, r.Count = time.Unix(0, t.last), t.count
			at, _ := slices.BinarySearchFunc(found, r, order)
			found = slices.Insert(found, at, r)[:min(len(found)+1, maxListed)]
		}
		p.mu.Unlock()
	}
	return found
}
