package policy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/leaky"
)

// Keys must not change between versions, because nodes with different versions share buckets.
func TestLimitHasAStableKey(t *testing.T) {
	keys := NewKeys([16]byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, 1021)
	for _, c := range []struct {
		limit     Limit
		placement string
		key       string
	}{
		{Limit{Key: "k", Limit: 5, Window: "1s"}, "\x05limit\x00\x01k", "\x05limit\x00\x01k\x00\x00\x00\x00\x3b\x9a\xca\x00"},
		{Limit{Key: "k", Group: "gr", Limit: 5, Window: "1000ms"}, "\x05limit\x02gr", "\x05limit\x02gr\x01k\x00\x00\x00\x00\x3b\x9a\xca\x00"},
	} {
		check, err := keys.Check(&c.limit)
		if err != nil {
			t.Fatal(err)
		}
		if want := uint32(keys.hashSubject([]byte(c.placement)) % keys.partitions); check.Partition != want {
			t.Errorf("%+v: partition %d, want %d", c.limit, check.Partition, want)
		}
		if want := keys.fingerprint([]byte(c.key), true); check.Fingerprint != want || !leaky.Invented(check.Fingerprint) {
			t.Errorf("%+v: fingerprint %x, want %x", c.limit, check.Fingerprint, want)
		}
	}
}

// No characters in a key make it equal to another one, or to that of a policy's bucket.
func TestDifferentLimitsShareNoBucket(t *testing.T) {
	keys := NewKeys([16]byte{}, 1) // all buckets are in one partition
	seen := map[uint64]string{}
	add := func(fingerprint uint64, what string) {
		t.Helper()
		if other, ok := seen[fingerprint]; ok {
			t.Errorf("%s and %s share a bucket", what, other)
		}
		seen[fingerprint] = what
	}
	texts := []string{"a", "b", "ab", "a_b", "a:b", "a|b", "a/b", "a\x00b", "\x00", " a", "a ", "A", "🌊", "\x01a", "\x01", strings.Repeat("x", 255), strings.Repeat("x", 256), "limit", "account"}
	for _, group := range append([]string{""}, texts...) {
		for _, key := range texts {
			for _, window := range []string{"1s", "1m"} {
				check, err := keys.Check(&Limit{Key: key, Group: group, Limit: 5, Window: window})
				if err != nil {
					t.Fatal(err)
				}
				add(check.Fingerprint, fmt.Sprintf("%.20q of group %.20q in %s", key, group, window))
			}
		}
	}
	rule, err := leaky.NewRule(leaky.Bucket, 5, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	p := New(Policy{
		Global:  &Bucket{Name: GlobalBucket, Rule: rule},
		Buckets: []*Bucket{{Name: "a", Rule: rule}, {Name: "limit", Rule: rule}},
	}, nil)
	for _, caller := range []Caller{{Account: "a"}, {Account: "limit"}, {IP: "192.0.2.1"}} {
		var plan Plan
		err := p.Plan(&plan, keys, &Request{Buckets: []string{"a", "limit"}, Caller: caller}, Arrival{Now: time.Now})
		if err != nil {
			t.Fatal(err)
		}
		for i, check := range plan.Checks {
			add(check.Fingerprint, fmt.Sprintf("%s of %+v", plan.Buckets[i].Name, caller))
		}
	}
}
