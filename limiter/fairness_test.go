package limiter_test

import (
	"testing"
	"time"

	"weir/policy"
)

const recipe = `buckets:
  own:     {limit: 2, hold: 5m, wait: 60s, queue: 20}
  exports: {limit: 3, hold: 5m, wait: 60s, key: []}
routes:
  POST /exports: [own, exports]
`

// Ann and Bob have at most four places in the shared queue, so at most one of their waiters is ahead of a newcomer.
func TestBacklogsOfOthersDelayANewcomerByAboutOneJob(t *testing.T) {
	withWaiters(t, recipe, func(t *testing.T, w *waiters) {
		const job, route = 2 * time.Second, `"route":"POST /exports"`
		w.visitMany(20, "ann", w.request("ann", route), job)
		w.visitMany(20, "bob", w.request("bob", route), job)
		time.Sleep(5 * time.Second)
		arrived := time.Since(w.began)
		w.visit("cid", w.request("cid", route), job)
		w.expectAnswer("cid", arrived, arrived+job)
		same(t, "served", len(w.order), 41)
		same(t, "at once", w.most, 3)
	})
}

// A request that has reached the shared queue keeps its rank there, although it says so itself and each ask goes to another node.
func TestSharedQueueServesInTheOrderOfJoining(t *testing.T) {
	withWaiters(t, recipe, func(t *testing.T, w *waiters) {
		export := func(account string) policy.Request { return w.request(account, `"route":"POST /exports"`) }
		w.visit("ann1", export("ann"), 4*time.Second)
		w.visit("ann2", export("ann"), time.Minute)
		w.visit("bob", export("bob"), time.Minute)
		w.visit("ann3", export("ann"), time.Second) // It joins the shared queue after 4 s.
		time.Sleep(2 * time.Second)
		w.visit("cid", export("cid"), 3*time.Second)
		time.Sleep(3 * time.Second)
		w.visit("dee", export("dee"), time.Second)
		w.expect("ann1 ann2 bob cid ann3 dee", "")
	})
}

func TestReleaseWithThePlaceOfSeveralQueuesLeavesThem(t *testing.T) {
	withWaiters(t, recipe, func(t *testing.T, w *waiters) {
		var requests []policy.Request
		for _, account := range []string{"ann", "bob", "cid", "dee", "eve"} {
			requests = append(requests, w.request(account, `"route":"POST /exports"`))
		}
		var holds []string
		for _, r := range requests[:3] {
			holds = append(holds, w.send(r).Hold)
		}
		w.release(requests[3], w.wait(requests[3], 5*milli).Place)
		w.release(requests[0], holds[0])
		same(t, "the next request", w.send(requests[4]).Status, 0)
	})
}
