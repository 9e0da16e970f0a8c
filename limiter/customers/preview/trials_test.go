package preview_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/limiter"
	"weir/tests/kit/limitertest"
)

func TestPreviewOfTheEndOfShadowModeKnowsWhatRequestsHaveSent(t *testing.T) {
	const rules = `  n: {limit: 9, window: 1d, key: [%s], enforce: %t}
routes: {GET /a: [n], GET /b: [n], GET /c: [n], GET /d: [n], GET /o/:key: [n], "*": [n]}`
	const need = " requests now need params.key for n, unless that is optional"
	limitertest.WithBuckets(t, fmt.Sprintf(rules, "params.key", false), func(t *testing.T, s *limitertest.Nodes) {
		lines := func(key string) string {
			e := previewPolicy(s, fmt.Sprintf(rules, key, true))
			return strings.Join(append(e.Invalid, e.Warnings...), "\n")
		}
		same(t, "without requests", lines("params.key"), "GET /a, GET /b, GET /c and 2 more: their"+need+
			"\nGET /o/:key: requests that name this route instead of a path must send params.key for n")
		for _, route := range []string{"GET /a", "GET /b", "GET /c", "GET /o/:key", "GET /unlisted"} {
			limitertest.DecideText(t, s.Next(), `"route":"`+route+`","params":{"key":"k"}`)
		}
		same(t, "one route without requests", lines("params.key"), "GET /d: its"+need)
		limitertest.DecideText(t, s.Next(), `"route":"GET /d","params":{"key":"k"}`)
		same(t, "all have sent it", lines("params.key"), "")
		same(t, "another key", lines("params.key, email"),
			"GET /a, GET /b, GET /c and 3 more: their requests now need email for n, unless that is optional")
		limitertest.DecideText(t, s.Next(), `"route":"GET /b"`)
		for range 3 {
			same(t, "one has not", lines("params.key"), "GET /b: its"+need+"; shadow mode has skipped requests of GET /b")
		}
	})
}

func TestLowerLimitOfAShortWindowLocksNoApplicationOut(t *testing.T) {
	const unlisted = "global: a limit is lowered, and weir cannot list the bearer tokens of applications"
	for window, want := range map[string]string{"1s": "", "10m": "", "1d": unlisted} {
		rules := "  n: {limit: 1, window: 1s, key: [params.org]}\nglobal: {limit: 50, window: " + window + "}"
		limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
			ann := limiter.Override{Subject: account("ann"), Limits: amounts{"global": 10}}
			bob := limiter.Override{Subject: account("bob"), Limits: amounts{"global": 10}}
			same(t, window, strings.Join(s.Preview(ann, bob).Unchecked, "; "), want)
			same(t, window+", alone", s.Preview(ann).Customer.Unknown, want != "")
		})
	}
}
