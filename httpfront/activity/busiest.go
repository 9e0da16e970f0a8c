package activity

import (
	"hash/maphash"
	"maps"
	"math"
	"net/netip"
	"strings"

	"weir/internal/clientip"
	"weir/policy"
)

// sampleEvery is the number of requests for which a sampled one stands.
const sampleEvery = 64

// minSamples is how often a listed sender was sampled at least. Among many quiet ones, chance picks some once or twice.
const minSamples = 3

// Busiest lists who makes the most requests for routes, whether they are refused or not. Its numbers are estimates.
type Busiest struct {
	Sample   int      `json:"sample"`   // nodes look at one in so many requests
	Requests uint64   `json:"requests"` // of all callers
	Callers  []Sender `json:"callers"`
	Networks []Sender `json:"networks"`
	Missing  []string `json:"missing"` // members whose requests may be missing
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
	accounts, addresses callers
	networks, anonymous callers // all requests, and those without an account
}

// RecordCaller counts a request for a route. It ignores the caller 0, and keeps the account only with showAccount.
func (r *Recorder) RecordCaller(caller uint64, from *policy.Caller, showAccount bool) {
	// Multiples of the golden ratio are spread evenly, but have no period. Every 64th request would always
	// be that of the same caller if two take turns.
	const golden = 0x9e3779b97f4a7c15
	if r.draw.Add(golden) <= math.MaxUint64/sampleEvery && caller != 0 {
		r.addSample(caller, from, showAccount)
	}
}

func (r *Recorder) addSample(caller uint64, from *policy.Caller, showAccount bool) {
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
func (r *Recorder) AddBusiest(t *Top, others []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := &Busiest{Sample: sampleEvery}
	var callers, networks, anonymous counts
	for s := range r.steps {
		b.Requests += s.Sampled
		callers.addAll(s.Busy)
		networks.addAll(s.Networks)
		anonymous.addAll(s.Anonymous)
	}
	isChance := func(_ string, n uint64) bool { return n < minSamples*sampleEvery }
	maps.DeleteFunc(callers, isChance)
	maps.DeleteFunc(networks, isChance)
	for _, hash := range callers.ranked(20) {
		account, address := r.nameOf(hash)
		(*names)(&t.Accounts).set(hash, account)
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
