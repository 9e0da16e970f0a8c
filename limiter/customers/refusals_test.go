package customers_test

import (
	"testing"
	"testing/synctest"

	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestSearchFindsDescriptorWithoutKeepingItsValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, "version: 1", "n1")
		for range 3 {
			l.DecideDescriptors(t.Context(), "shop", []policy.Descriptor{{Entries: []policy.Entry{{Key: "k", Value: "secret"}}, Hits: 1}})
		}
		same(t, "refusals of another value", len(l.CustomerService().Search(t.Context(), customers.Search{Values: []uint64{l.CustomerService().Value("k", "other")}})), 0)
		found := l.CustomerService().Search(t.Context(), customers.Search{Values: []uint64{l.CustomerService().Value("k", "secret")}})
		if len(found) != 1 {
			t.Fatal(found)
		}
		same(t, "refusal", found[0], customers.Refusal{Reason: limiter.ReasonBucket, Bucket: "shop k", Count: 1, First: limitertest.Noon, Last: limitertest.Noon, RetryAfter: 1800})
	})
}
