package httpfront

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// arrayOf returns an array of n elements, which take turns among the formats. Each gets its index.
func arrayOf(n int, formats ...string) string {
	var elements []string
	for i := range n {
		elements = append(elements, fmt.Sprintf(formats[i%len(formats)], i))
	}
	return "[" + strings.Join(elements, ",") + "]"
}

func TestElementsOfAnArrayShareTheirForwards(t *testing.T) {
	const (
		rules  = `{version: 1, allowances: {log_in: {address: {kind: bucket, key: email, limit: 5, window: 15m}}}}`
		checks = `"checks":[{"key":"k%d","limit":5,"window":"5s"}]}`
	)
	virtually(t, func(t *testing.T, w *world) {
		n := w.Together(backedUp(rules), "n1", "n2", "n3")[0]
		for _, c := range []struct {
			what, path string
			formats    []string
			forwards   uint64
		}{
			{"takes", "/v1/check", []string{"{" + checks}, 2},
			{"mixed", "/v1/check", []string{
				"{" + checks, `{"action":"peek",` + checks, `{"mode":"each",` + checks, `{"action":"charge",` + checks,
			}, 8},
			{"allowances", "/v1/allowances/log_in", []string{`{"subject":{"email":"a%d@example.com"}}`}, 2},
		} {
			w.AfterBeat()
			before := n.Cluster.RPC().Answered.Load()
			began := time.Now()
			r := n.Send("POST", n.API+c.path, arrayOf(256, c.formats...))
			t.Log(c.what, time.Since(began))
			same(t, c.what+": forwards", n.Cluster.RPC().Answered.Load()-before, c.forwards)
			same(t, c.what+": answers", strings.Count(r.Body, `"degraded":false`), 256)
		}
	})
}

func TestElementsOfAnArrayTakeAllOrNothingEach(t *testing.T) {
	const rules = `version: 1
allowances:
  send:
    daily: {kind: bucket, key: email, limit: 5, window: 24h}
    pause: {kind: "cooldown_start:wait", key: email, window: 1m}
`
	pair := func(a, b string) string {
		return fmt.Sprintf(`{"checks":[{"key":%q,"limit":1,"window":"5s"},{"key":%q,"limit":1,"window":"5s"}]}`, a, b)
	}
	const ann, bob = `{"subject":{"email":"ann@example.com"}}`, `{"subject":{"email":"bob@example.com"}}`
	for path, bodies := range map[string][]string{
		"/v1/check":           {pair("a", "b"), pair("b", "c"), "{}", pair("c", "d"), pair("e", "a")},
		"/v1/allowances/send": {ann, ann, "{}", bob, ann},
	} {
		var answers []string
		virtually(t, func(t *testing.T, w *world) {
			n, _ := w.WithoutReplica(rules)
			for _, body := range bodies {
				answer := n.Send("POST", n.API+path, "["+body+"]").Body
				answers = append(answers, answer[1:len(answer)-1])
			}
		})
		virtually(t, func(t *testing.T, w *world) {
			n, _ := w.WithoutReplica(rules)
			same(t, path, n.Send("POST", n.API+path, "["+strings.Join(bodies, ",")+"]").Body, "["+strings.Join(answers, ",")+"]")
		})
	}
}
