package limiter_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"weir/internal/testkit/limitertest"
	"weir/limiter"

	"weir/policy"
)

const priced = `
version: 1
global: {limit: 1000, window: 1h, effect: none}
buckets:
  calls: {limit: 100, window: 1h}
  weight: {limit: 100, period: day, counts: cost}
routes:
  GET /depth: [{calls: 2}, {weight: 25}, {global: 3}]
  HEAD /depth: {weight: 0}
  GET /plain: [calls, weight]
  GET /files/:name: {calls: 0}
  GET /files/:name/zip: {calls: 10}
`

func remaining(d *limiter.Decision) (text string) {
	for _, r := range d.Results {
		text += fmt.Sprint(r.Bucket, "=", r.Remaining, " ")
	}
	return text + fmt.Sprint(d.Allowed())
}

func TestRequestSpendsTheCostOfItsRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, priced, "n1")
		for _, step := range [][2]string{
			{`"route":"GET /depth"`, "global=997 calls=98 weight=75 true"},
			{`"route":"GET /depth","action":"refund"`, "global=1000 calls=100 weight=100 true"},
			{`"route":"GET /depth","action":"charge"`, "global=997 calls=98 weight=75 true"},
			{`"route":"GET /depth","cost":5`, "global=994 calls=96 weight=70 true"},
			{`"route":"GET /depth","cost":4,"action":"refund"`, "weight=74 true"},
			{`"route":"GET /plain"`, "global=993 calls=95 weight=73 true"},
			{`"route":"GET /plain","action":"refund"`, "global=994 calls=96 true"},
			{`"buckets":["weight"],"cost":73`, "global=993 weight=0 true"},
			{`"route":"GET /depth"`, "global=990 calls=94 weight=0 false"},
			{`"method":"HEAD","path":"/depth"`, "global=989 weight=0 true"},
			{`"method":"GET","path":"/files/a%2Fzip"`, "global=988 calls=84 true"},
		} {
			d := decideText(t, l, step[0])
			same(t, step[0], remaining(&d), step[1])
		}
	})
}

func TestProxyIsWarnedOnlyOfRoutesWithoutACost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, priced, "n1")
		var b limiter.Batch
		for _, step := range [][2]string{
			{"/depth", "global=997 calls=98 weight=75 true, warned: false"},
			{"/plain", "global=996 calls=97 weight=74 true, warned: true"},
		} {
			b.Reset()
			item := b.Add(&policy.Request{Caller: policy.Caller{IP: "10.0.0.1"}})
			item.Method, item.Target = "GET", step[0]
			l.DecideBatch(t.Context(), &b)
			same(t, step[0], fmt.Sprint(remaining(&item.Decision), ", warned: ", item.Decision.Warning.Bucket != nil), step[1])
		}
	})
}
