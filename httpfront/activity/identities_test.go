package activity

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestKnownNamesAllocateNothingAndOutlastAFlood(t *testing.T) {
	now := time.Unix(1e9, 0)
	r := New(Config{Now: func() time.Time { return now }, Refused: func() map[string]uint64 { return nil }})
	route, params := []byte("GET /users/*"), "org="+strings.Repeat("a", 100)
	same(t, "allocations", testing.AllocsPerRun(999, func() { r.ObserveUnlisted(route); r.ObserveParams(params) }), 0.0)
	for i := range 5000 {
		r.ObserveUnlisted([]byte(strconv.Itoa(i)))
	}
	now = now.Add(Step)
	r.Update()
	top := r.Top()
	same(t, "routes", len(top.Unlisted), 20)
	same(t, "first route", top.Unlisted[0], Route{"GET /users/*", 1000})
	same(t, "first key", top.Keys[0], Key{params, 1000})
}
