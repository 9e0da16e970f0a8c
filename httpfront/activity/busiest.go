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

// sampleEvery is the sampling rate: the sample has one of so many requests.
const sampleEvery = 64

// minSamples returns how often a sender must appear in a sample of the given size to be listed. The bound is twice the binary
// logarithm of that size: 4 of 7 sampled requests, 18 of 1,000, and 38 of a million.
//
// A quiet sender can appear in the sample several times by chance, and the larger the sample, the more often.
func minSamples(samples uint64) uint64 { return 2 * uint64(max(2, bits.Len64(samples)-1)) }

// Busiest lists the callers and networks with the most requests for routes, whether refused or not. Its numbers are extrapolated
// from a sample.
type Busiest struct {
	Sample   int      `json:"sample"`   // Sample is the sampling rate: one of so many requests.
	Requests uint64   `json:"requests"` // Requests is the total of all callers.
	Callers  []Sender `json:"callers"`
	Networks []Sender `json:"networks"`
	Missing  []string `json:"missing"` // Missing names the members whose requests may be missing.

	// Unexamined is the approximate number of decisions that the sample does not cover, such as checks. It is 0 if that number is
	// within the sampling error.
	Unexamined uint64 `json:"unexamined,omitzero"`
}

// Sender has the requests of a caller or a network.
type Sender struct {
	Hash      string `json:"caller_hash,omitzero"`
	IP        string `json:"ip,omitzero"` // IP is the network, or an address of a caller without an account.
	Requests  uint64 `json:"requests"`
	Anonymous uint64 `json:"without_account,omitzero"` // Anonymous is the part of a network's requests that had no account.
}

// sample counts the sampled requests since the last update.
type sample struct {
	accounts, addresses topCounter // accounts counts the callers with an account, and addresses those without one.
	networks, anonymous topCounter // networks counts all requests by network, and anonymous those without an account.
}

// ObserveCaller counts a request for a route, if the request is sampled. It ignores the caller 0, and keeps the account only if
// showAccount is true.
func (r *Tracker) ObserveCaller(caller uint64, from *policy.Caller, showAccount bool) {
	if isSampled(r.requestNumber.Add(1)-1) && caller != 0 {
		r.addSample(caller, from, showAccount)
	}
}

// isSampled reports whether the request with the given number belongs to the sample, which has one request from each block of
// sampleEvery. The position within the block follows no linear pattern. Otherwise the sample would favour some of the callers
// that alternate regularly.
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

// AddBusiest adds the 20 busiest callers and networks of all nodes to t. others names the other members. A member of which the
// Tracker has no history is listed as missing.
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
	// A node's extrapolated number of requests is off by less than one block at each end of the history.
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
