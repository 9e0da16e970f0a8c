package policy

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/dchest/siphash"

	"weir/internal/clientip"
	"weir/leaky"
)

// Keys turns the keys of counts into hashes. The hashes depend on the cluster's secret, so a visitor cannot construct a key that
// collides with another. Nodes neither store nor send the keys themselves.
//
// A key is a list of parts. Each part follows its length, so that different lists never have the same bytes. The first parts
// identify the subject, such as a caller, and determine the partition. All parts together determine the count.
type Keys struct {
	k0, k1     uint64 // k0 and k1 are the halves of the cluster's secret, which is the key of SipHash.
	partitions uint64 // partitions is the number of partitions, at least 1.
}

// NewKeys returns the Keys for a secret and a number of partitions, which must be the same on all nodes of a cluster. It panics
// if partitions is below 1.
func NewKeys(secret [16]byte, partitions int) Keys {
	if partitions < 1 {
		panic("policy: keys over no partition")
	}
	return Keys{
		k0:         binary.LittleEndian.Uint64(secret[:8]),
		k1:         binary.LittleEndian.Uint64(secret[8:]),
		partitions: uint64(partitions),
	}
}

// SecretID returns a number that identifies the secret without revealing it.
func (k Keys) SecretID() uint64 {
	return siphash.Hash(k.k0, k.k1, []byte("weir: mark of the hash key"))
}

// ForLimitsOf returns the Keys for the calls of /v1/check in a namespace. Each namespace hashes such keys with a secret of its
// own, so that no key or group leads to another namespace's count.
func (k Keys) ForLimitsOf(ns *Namespace) Keys {
	if ns.Name != "" {
		k.k0, k.k1 = siphash.Hash128(k.k0, k.k1, appendPart(appendPart(make([]byte, 0, 64), "namespace"), ns.Name))
	}
	return k
}

// hashSubject returns the hash of the first parts of a key. It determines the partition.
func (k Keys) hashSubject(subject []byte) uint64 {
	lo, _ := siphash.Hash128(k.k0, k.k1, subject)
	return lo
}

// Values returns the hash of named values, whatever their order.
func (k Keys) Values(values ...Entry) (hash uint64) {
	for _, v := range values {
		hash += k.hashSubject(appendPart(appendPart(appendPart(nil, "value"), v.Key), v.Value))
	}
	return hash
}

// check returns a check of cost 1 for the count with that key. The key must end with its window, and subject is the hash of its
// first parts. If formerWindow is not 0, the check also names the count under that window. check may overwrite the window in key.
func (k Keys) check(subject uint64, key []byte, invented bool, rule leaky.Rule, formerWindow time.Duration) leaky.Check {
	check := leaky.Check{Partition: uint32(subject % k.partitions), Fingerprint: k.fingerprint(key, invented), Rule: rule, Cost: 1}
	if formerWindow != 0 {
		check.Former = k.former(key, invented, formerWindow)
	}
	return check
}

// former identifies the count that the same key has under another window. It overwrites the window in key.
func (k Keys) former(key []byte, invented bool, window time.Duration) leaky.Former {
	binary.BigEndian.PutUint64(key[len(key)-8:], uint64(window))
	return leaky.Former{Fingerprint: k.fingerprint(key, invented), Window: window}
}

// fingerprint returns the hash of a whole key. It is never 0, which stands for no count. Its lowest bit is set if visitors can
// invent such keys without an account, as [leaky.Invented] expects.
func (k Keys) fingerprint(key []byte, invented bool) uint64 {
	lo, _ := siphash.Hash128(k.k0, k.k1, key)
	if invented {
		return lo | 1
	}
	return max(lo&^1, 2)
}

func appendPart[T string | []byte](key []byte, part T) []byte {
	key = binary.AppendUvarint(key, uint64(len(part)))
	return append(key, part...)
}

// appendAddress appends the name of the part, and the address or network by which that part counts.
func (k KeyPart) appendAddress(key []byte, addr netip.Addr) []byte {
	switch k {
	case KeyIP64:
		addr = network(addr, 32, 64)
	case KeySubnet:
		addr = clientip.Subnet(addr).Addr()
	}
	return appendPart(appendPart(key, k.String()), addr.AsSlice())
}

// appendParam appends the name and the value of a parameter, and reports whether it has one.
func appendParam(key []byte, name string, params Params) ([]byte, bool) {
	value := params[name]
	return appendPart(appendPart(appendPart(key, KeyParam.String()), name), value), value != ""
}

// appendBucket appends the parts of a key that identify the bucket: its name, the values of its placeholders, and the window. If
// the route's path lacks a placeholder, the request's parameters do not fill it. The placeholder then has one fixed count, which
// no value shares.
func appendBucket(key []byte, b *Bucket, window time.Duration, route *Route, params map[string]string) []byte {
	key = appendPart(key, b.Name)
	for _, name := range b.Placeholders {
		value, ok := params[name]
		if ok && (route == nil || route.HasParam(name)) {
			key = appendPart(append(key, 1), value)
		} else {
			key = append(key, 0)
		}
	}
	return binary.BigEndian.AppendUint64(key, uint64(window))
}
