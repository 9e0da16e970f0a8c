package limiter_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"weir/leaky"
	"weir/limiter"
	"weir/tests/kit/limitertest"

	"weir/policy"
)

const plainPolicy = `
version: 1
routes:
  GET /free: []
  GET /two: [short, long]
  GET /shops/:shop_id: ["shop::shop_id"]
  POST /webhooks/:webhook_id/:token: [short]
  POST /mail: [mail, short]
  GET /other: [other]
buckets:
  short: {limit: 1, window: 10s}
  long: {limit: 1, window: 1h, flags: {PRO: 2}}
  "shop::shop_id": {limit: 1, window: 1m}
`

// The head of testdata/dialects.txt explains the file.
func TestAnswersAndFingerprintsOfEachDialect(t *testing.T) {
	const (
		mail, keyedBy = "  mail: {limit: 1, window: 1m}\n", "  mail: {limit: 1, window: 1m, keyed_by: email}\n"
		other, key    = "  other: {limit: 1, period: month}\n", "  other: {limit: 1, period: month, key: [params.org]}\n"
		global        = "global: {limit: 3, window: 1m}\n"
	)
	requests := []string{
		`{"route":"GET /free"}`,
		`{"route":"GET /two"}`,
		`{"route":"GET /two","caller":{"account":"1"}}`,
		`{"route":"GET /two","caller":{"account":"1"},"action":"peek"}`,
		`{"route":"GET /two","caller":{"account":"1"},"action":"peek","mode":"all"}`,
		`{"route":"GET /two","caller":{"account":"2"},"mode":"all"}`,
		`{"route":"GET /two","caller":{"account":"3","credential":"bot","flags":["PRO"]}}`,
		`{"route":"GET /two","caller":{"ip":"10.0.0.1","flags":["PRO"]}}`,
		`{"route":"GET /two","caller":{"account":"4"},"params":{"unused":""}}`,
		`{"method":"GET","path":"/shops/7","caller":{"account":"1"}}`,
		`{"route":"GET /shops/:shop_id","caller":{"account":"5"},"params":{"shop_id":""}}`,
		`{"method":"POST","path":"/webhooks/1/secret","caller":{"ip":"10.0.0.2"}}`,
		`{"route":"POST /mail","caller":{"ip":"10.0.0.3"},"email":"a@example.com"}`,
		`{"route":"POST /mail","caller":{"ip":"10.0.0.4"}}`,
		`{"route":"GET /other","caller":{"account":"6"},"params":{"org":"acme"}}`,
		`{"route":"GET /other","caller":{"account":"7"},"params":{"org":"beta"},"billing_day":15}`,
		`{"route":"GET /other","params":{"org":"gamma"}}`,
	}
	var got strings.Builder
	got.WriteString("Each request is decided twice. A line has the partition and the fingerprint of each bucket, or an answer.\n" +
		"The plain policy has all lines, and each other one those that differ. Stored counts depend on the fingerprints.\n")
	plain := make(map[string][]string)
	for _, dialect := range []struct{ name, rules string }{
		{"plain", mail + other},
		{"key", mail + key},
		{"keyed_by", keyedBy + other},
		{"response: {}", mail + other + "response: {refusal: {status: 429}}\n"},
		{"headers: always", mail + other + "response: {headers: always}\n"},
		{"templates", mail + other + `response: {headers: {Left: "{remaining}"}, refusal: {status: 403, body: {in: "{retry_after}"}}}` + "\n"},
		{"global and keyed_by", keyedBy + other + global},
		{"global, keyed_by and key", keyedBy + key + global},
	} {
		fmt.Fprintf(&got, "\n# %s\n", dialect.name)
		synctest.Test(t, func(t *testing.T) {
			l, _, _ := limitertest.Start(t, plainPolicy+dialect.rules, "n1")
			for _, request := range requests {
				lines := decideTwice(t, l, request)
				if plain[request] == nil {
					plain[request] = lines
					fmt.Fprintf(&got, "%s\n%s", request, strings.Join(lines, ""))
					continue
				}
				head := request + "\n"
				for i, line := range lines {
					if line != plain[request][i] {
						got.WriteString(head + line)
						head = ""
					}
				}
			}
		})
	}
	if *update {
		same(t, "error", os.WriteFile("testdata/dialects.txt", []byte(got.String()), 0o644), nil)
	}
	if want, _ := os.ReadFile("testdata/dialects.txt"); got.String() != string(want) {
		t.Errorf("the answers differ from testdata/dialects.txt; -update and git diff show where")
	}
}

func decideTwice(t *testing.T, l *limiter.Limiter, text string) []string {
	var request policy.Request
	same(t, "error", json.Unmarshal([]byte(text), &request), nil)
	lines := []string{"  keys:"}
	for i := range 2 {
		var b limiter.Batch
		item := b.Add(&request)
		l.DecideBatch(t.Context(), &b)
		if item.Err != nil {
			lines = append(lines, fmt.Sprintf("  %d: %v\n", i+1, item.Err))
			continue
		}
		d := &item.Decision
		line := fmt.Sprintf("  %d: %s %d %v", i+1, cmp.Or(d.Reason, "allowed"), d.Status, d.Effects)
		for _, h := range d.Headers {
			line += fmt.Sprintf(" %s=%s", strings.TrimPrefix(h.Name, "X-RateLimit-"), h.Value)
		}
		for _, r := range d.Results {
			line += fmt.Sprintf(" %s:%d/%d", r.Bucket, r.Remaining, r.Limit)
		}
		lines = append(lines, strings.TrimRight(line+" "+string(d.Body), " ")+"\n")
		if i == 0 {
			item.EachCheck(func(_ string, c *leaky.Check) { lines[0] += fmt.Sprintf(" %d/%016x", c.Partition, c.Fingerprint) })
		}
	}
	lines[0] += "\n"
	return lines
}
