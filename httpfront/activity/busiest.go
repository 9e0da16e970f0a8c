package activity

import (
	"hash/maphash"
	"maps"
	"math/bits"
	"net/netip"
	"strings"

	"weir/internal/clientip"
	"weir/policy"
)

// sampleEvery is the number of requests for which a sampled one stands.
const sampleEvery = 64

// minSamples returns how often a listed sender must be in a sample of so many requests. A larger sample can come from more
// quiet senders, and chance then picks one of them more often. The bound is twice the sample's binary logarithm: 4 of 7
// sampled requests, 18 of 1,000, and 38 of a million.
func minSamples(samples uint64) uint64 { return 2 * uint64(max(2, bits.Len64(samples)-1)) }

// Busiest lists who makes the most requests for routes, whether they are refused or not. Its numbers are estimates.
type Busiest struct {
	Sample   int      `json:"sample"`   // nodes look at one in so many requests
	Requests uint64   `json:"requests"` // of all callers
	Callers  []Sender `json:"callers"`
	Networks []Sender `json:"networks"`
	Missing  []string `json:"missing"` // members whose requests may be missing

	// Unexamined estimates the decisions that the sample leaves out, such as checks. It is 0 if they are too few to tell.
	Unexamined uint64 `json:"unexamined,omitzero"`
}

// Sender has the requests of a caller or a network.
type Sender struct {
	Hash      string `json:"caller_hash,omitzero"`
	IP        string `json:"ip,omitzero"` // the network, or an address of a caller without an account
	Requests  uint64 `json:"requests"`
	Anonymous uint64 `json:"without_account,omitzero"` // of a network's requests
}

// sample counts the sampled requests since the last update.
type sample struct {
	accounts, addresses topCounter // accounts counts the callers with an account, and addresses those without one.
	networks, anonymous topCounter // networks counts all requests by network, and anonymous those without an account.
}

// ObserveCaller counts a request for a route. It ignores the caller 0, and keeps the account only with showAccount.
func (r *Tracker) ObserveCaller(caller uint64, from *policy.Caller, showAccount bool) {
	if isSampled(r.requestNumber.Add(1)-1) && caller != 0 {
		r.addSample(caller, from, showAccount)
	}
}

// isSampled reports whether the sample has the request with a number. It has one of each block of sampleEvery requests.
// The place in the block follows no linear pattern, or the sample would favour some of the callers that take turns.
func isSampled(number uint64) bool {
	const golden = 0x9e3779b97f4a7c15
	block := number/sampleEvery + 1
	return number%sampleEvery == (block*block*golden>>48)%sampleEvery
}

func (r *Tracker) addSample(caller uint64, from *policy.Caller, showAccount bool) {
	r.sampled.Add(1)
	addr, hasAddress := clientip.Parse(from.IP)
	switch {
	case from.Account == "":
		r.sample.addresses.add(caller, addr.AsSlice())
	case showAccount:
		r.sample.accounts.add(caller, []byte(from.Account))
	default:
		r.sample.accounts.add(caller, nil)
	}
	if !hasAddress {
		return
	}
	network := clientip.Subnet(addr).Addr().AsSlice()
	hash := maphash.Bytes(r.seed, network)
	r.sample.networks.add(hash, network)
	if from.Account == "" {
		r.sample.anonymous.add(hash, network)
	}
}

// drain moves the sample to a step.
func (m *sample) drain(s *step) {
	addrOf := func(name []byte) netip.Addr {
		addr, _ := netip.AddrFromSlice(name)
		return addr
	}
	m.accounts.drain(func(hash uint64, account []byte, n uint64) {
		s.Busy.add(hashText(hash), n*sampleEvery)
		s.Accounts.set(hashText(hash), strings.ToValidUTF8(string(account), "\ufffd"))
	})
	m.addresses.drain(func(hash uint64, addr []byte, n uint64) {
		s.Busy.add(hashText(hash), n*sampleEvery)
		s.Addresses.set(hashText(hash), addrOf(addr).String())
	})
	m.networks.drain(func(_ uint64, addr []byte, n uint64) {
		s.Networks.add(clientip.Subnet(addrOf(addr)).String(), n*sampleEvery)
	})
	m.anonymous.drain(func(_ uint64, addr []byte, n uint64) {
		s.Anonymous.add(clientip.Subnet(addrOf(addr)).String(), n*sampleEvery)
	})
}

// AddBusiest adds the 20 busiest callers and networks of all nodes to t. Of the given other members, those of earlier
// releases count as missing.
func (r *Tracker) AddBusiest(t *Top, others []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := &Busiest{Sample: sampleEvery}
	var callers, networks, anonymous counts
	var decided uint64
	for s := range r.steps {
		decided += s.Allowed + s.Refused
		b.Requests += s.Sampled
		callers.addAll(s.Busy)
		networks.addAll(s.Networks)
		anonymous.addAll(s.Anonymous)
	}
	// A node's estimate of its requests is off by less than a block at each end of the history.
	if tolerance := uint64(2 * sampleEvery * len(r.histories())); decided > b.Requests+tolerance {
		b.Unexamined = decided - b.Requests
	}
	least := minSamples(b.Requests/sampleEvery) * sampleEvery
	isChance := func(_ string, n uint64) bool { return n < least }
	maps.DeleteFunc(callers, isChance)
	maps.DeleteFunc(networks, isChance)
	for _, hash := range callers.ranked(20) {
		account, address := r.identityOf(hash)
		(*identities)(&t.Accounts).set(hash, account)
		b.Callers = append(b.Callers, Sender{Hash: hash, IP: address, Requests: callers[hash]})
	}
	for _, network := range networks.ranked(20) {
		all := networks[network]
		b.Networks = append(b.Networks, Sender{IP: network, Requests: all, Anonymous: min(anonymous[network], all)})
	}
	for _, name := range others {
		if r.peers[name] == nil {
			b.Missing = append(b.Missing, name)
		}
	}
	t.Busiest = b
}
