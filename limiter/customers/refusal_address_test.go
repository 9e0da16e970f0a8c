package customers

import (
	"fmt"
	"testing"

	"weir/policy"
)

func TestRefusalsShowOneSpellingOfAnAddress(t *testing.T) {
	for want, spellings := range map[string][]string{
		"127.0.0.1":   {"::ffff:127.0.0.1", "127.0.0.1", "[::FFFF:7f00:1]:80"},
		"2001:db8::1": {"2001:DB8:0::1", "2001:db8::1"},
		"unknown":     {"unknown"},
	} {
		l := newRefusalLog()
		for _, ip := range spellings {
			l.refuse(t, policy.Caller{Account: "1001", IP: ip}, "a", noon)
		}
		var got []string
		for p := range l.pages() {
			for _, r := range p.records {
				got = append(got, r.IP)
			}
		}
		same(t, "addresses", fmt.Sprint(got), "["+want+"]")
	}
}
