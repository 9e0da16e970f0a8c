package customers_test

import (
	"testing"

	"weir/limiter"
	"weir/tests/kit/limitertest"
)

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

var acme = limitertest.Org("acme")

var posts = limitertest.Posts

const asPro = limitertest.AsPro

type amounts = map[string]int64

var ofMonthly, ofLastMonth = limiter.UsageQuery{Bucket: "monthly"}, limiter.UsageQuery{Bucket: "monthly", Previous: true}
