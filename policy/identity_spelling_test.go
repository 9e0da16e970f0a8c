package policy

import (
	"bytes"
	"crypto/sha256"
	"strings"
	"testing"
)

func TestParseIP(t *testing.T) {
	for want, texts := range map[string][]string{
		"192.0.2.1": {
			"192.0.2.1", "192.0.2.1:0", "192.0.2.1:65535", " 192.0.2.1\r\n", "[192.0.2.1]", "192.0.2.1:_hidden",
			"[::ffff:192.0.2.1]:80", "::ffff:192.0.2.1:80",
		},
		"2001:db8::1":    {"[2001:DB8::1]:443", "[2001:db8::1%eth0.1]:443", "2001:db8::1%eth0.1", "2001:db8:0:0:0:0:0:1:443"},
		"2001:db8::1:80": {"2001:db8::1:80"},
		"invalid IP": {
			"", ":80", "[]:80", "unknown", "example.org:80", "192.0.2.1:", "192.0.2.1:65536", "192.0.2.1:-1", "192.0.2.1:http",
			"192.0.2.1:80:80", "192.0.2.1, 192.0.2.2", "192.0.2.0/24", "[::1", "[::1]80", "[::1]:", "[192.0.2.1:80]",
		},
	} {
		for _, text := range texts {
			if got, ok := parseIP(text); got.String() != want || ok != got.IsValid() {
				t.Errorf("parseIP(%q) = %v, %t; want %s", text, got, ok, want)
			}
		}
	}
}

func TestUsualIdentitiesAllocateNothing(t *testing.T) {
	if n := testing.AllocsPerRun(10, func() {
		for _, text := range []string{"", "192.0.2.1", "192.0.2.1:80", "2001:db8::1", "[2001:db8::1]:80"} {
			parseIP(text)
		}
		hashEmail("ann@example.org")
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestSpellingsOfOneMailboxShareAHash(t *testing.T) {
	long := strings.Repeat("é", 600)
	for canonical, texts := range map[string][]string{
		"josé@example.org":        {"jose\u0301@example.org", "JOSÉ@example.org", "JOSE\u0301@EXAMPLE.ORG"},
		"a@xn--bcher-kva.example": {"a@bücher.example", "A@BU\u0308CHER.example", "a@XN--BCHER-KVA.example"},
		"иван@xn--p1ai":           {"ИВАН@РФ"},
		"νίκοσ@example.org":       {"νίκος@example.org", "ΝΊΚΟΣ@example.org"},
		"işik@example.org":        {"ışık@example.org", "IŞIK@example.org"},
		"ali@mail.example":        {"ALİ@MAİL.example", "ALI\u0307@mail.example", "ali\u0307@mail.example", "ali@ｍａｉｌ。example"},
		"straße@xn--fa-hia.de":    {"STRAẞE@faß.de"},
		"a@xn--_.example.":        {"A@XN--_.example."},   // ASCII, however odd
		"a@ü_.example":            {"a@U\u0308_.example"}, // no valid domain
		"a@" + long:               {"A@" + strings.ToUpper(long)},
	} {
		want := sha256.Sum256([]byte(canonical))
		for _, text := range append(texts, canonical) {
			if got, ok := hashEmail(text); !ok || got != want {
				t.Errorf("%+.40q does not have the hash of %+.40q", text, canonical)
			}
			for _, part := range []KeyPart{KeyEmail, KeyReporter} {
				s := Subject{Email: text, Reporter: text}
				if key, err := s.appendKey(nil, part); err != nil || !bytes.HasSuffix(key, want[:]) {
					t.Errorf("subject.%s %+.40q does not have the hash of %+.40q: %v", part, text, canonical, err)
				}
			}
		}
	}
}
