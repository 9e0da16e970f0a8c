package limiter_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

// waiters plays API servers whose requests wait for slots, on three nodes whose clocks run and differ by hours.
type waiters struct {
	*limitertest.Nodes
	began   time.Time
	running sync.WaitGroup

	mu       sync.Mutex
	turn     int
	down     string                   // down is the node that gets no requests.
	order    []string                 // order has the visitors as they got their slots.
	refused  []string                 // refused has the visitors that got a final refusal, each with its reason.
	answered map[string]time.Duration // answered has the time of each visitor's final answer.
	working  int
	most     int // most is the greatest number of visitors that have worked at once.
}

func withWaiters(t *testing.T, rules string, f func(*testing.T, *waiters)) {
	withWaitersOf(t, limitertest.Config{Policy: limitertest.Parse(t, "version: 1\n"+rules), Replicas: 1}, f)
}

func withWaitersOf(t *testing.T, config limitertest.Config, f func(*testing.T, *waiters)) {
	synctest.Test(t, func(t *testing.T) {
		config.DecidingClock = func(node string) int64 { return time.Now().Add(time.Duration(node[0]) * time.Hour).UnixNano() }
		w := &waiters{Nodes: limitertest.StartNodes(t, config), answered: make(map[string]time.Duration)}
		time.Sleep(3 * time.Second) // until each partition has its replica
		w.began = time.Now()
		f(t, w)
		w.running.Wait()
	})
}

// request returns a request that can queue. Without fields, it is for the bucket exports.
func (w *waiters) request(account, fields string) policy.Request {
	r := policy.Request{CanQueue: true, CanWait: true, Caller: policy.Caller{Account: account}}
	same(w.T, fields, json.Unmarshal([]byte("{"+fields+"}"), &r), nil)
	if r.Route == "" && r.Buckets == nil {
		r.Buckets = []string{"exports"}
	}
	return r
}

// next returns the nodes in turn.
func (w *waiters) next() *limiter.Limiter {
	w.mu.Lock()
	defer w.mu.Unlock()
	for {
		w.turn++
		if i := w.turn % len(w.Limiters); w.Clusters[i].Self() != w.down {
			return w.Limiters[i]
		}
	}
}

func (w *waiters) send(r policy.Request) limiter.Decision {
	d, err := w.next().Decide(w.T.Context(), &r)
	if err != nil {
		w.T.Errorf("%+v: %v", r, err)
	}
	return d
}

// release frees a slot, or leaves a queue. A reload may have removed the bucket, so it ignores errors.
func (w *waiters) release(r policy.Request, hold string) {
	r.Action, r.Hold, r.Place, r.Waited = "release", hold, "", 0
	_, _ = w.next().Decide(w.T.Context(), &r)
}

// wait asks until the answer is final, or until the client has waited for so long.
func (w *waiters) wait(r policy.Request, patience time.Duration) limiter.Decision {
	first := time.Now()
	for {
		d := w.send(r)
		if d.Place == "" || time.Since(first)+d.AskIn > patience {
			return d
		}
		if d.AskIn <= 0 {
			w.T.Errorf("a waiter should ask again in %v", d.AskIn)
			return d
		}
		time.Sleep(d.AskIn)
		r.Place = d.Place
		r.Waited = policy.Seconds(time.Since(first).Truncate(time.Millisecond))
	}
}

// visit starts a request that waits for its slot, and keeps it for the time of its job. It returns a little later.
func (w *waiters) visit(name string, r policy.Request, job time.Duration) {
	w.running.Go(func() {
		d := w.wait(r, time.Hour)
		w.note(name, &d)
		if !d.Allowed() {
			return
		}
		time.Sleep(job)
		w.mu.Lock()
		w.working--
		w.mu.Unlock()
		w.release(r, d.Hold)
	})
	time.Sleep(5 * time.Millisecond)
}

// visitMany starts requests whose names are the prefix and a number from 1 on.
func (w *waiters) visitMany(n int, prefix string, r policy.Request, job time.Duration) {
	for i := range n {
		w.visit(fmt.Sprint(prefix, i+1), r, job)
	}
}

func (w *waiters) note(name string, d *limiter.Decision) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered[name] = time.Since(w.began)
	if !d.Allowed() {
		w.refused = append(w.refused, name+":"+string(d.Reason))
		return
	}
	w.order = append(w.order, name)
	w.working++
	w.most = max(w.most, w.working)
}

// expect waits for all visitors, and compares those that were served, in order, and those that were refused, by name.
func (w *waiters) expect(order, refused string) {
	w.T.Helper()
	w.running.Wait()
	slices.Sort(w.refused)
	same(w.T, "served", strings.Join(w.order, " "), order)
	same(w.T, "refused", strings.Join(w.refused, " "), refused)
}

// expectInOrder waits for the visitors of [waiters.visitMany], and checks that all were served through so many slots.
// Those whose slots are free at the same time may start in any order.
func (w *waiters) expectInOrder(n, slots int) {
	w.T.Helper()
	w.running.Wait()
	same(w.T, "served", len(w.order), n)
	same(w.T, "at once", w.most, slots)
	for i := range n {
		if at := slices.Index(w.order, fmt.Sprint(i+1)); max(at-i, i-at) >= slots {
			w.T.Fatalf("served in the order %v", w.order)
		}
	}
}

// expectAnswer checks when a visitor has got its final answer. It waits for all visitors.
func (w *waiters) expectAnswer(name string, from, to time.Duration) {
	w.T.Helper()
	w.running.Wait()
	if at, ok := w.answered[name]; !ok || at < from || at > to {
		w.T.Errorf("%s got its answer after %v, want %v to %v", name, at, from, to)
	}
}

// counted returns the counters of a bucket, summed over the nodes.
func (w *waiters) counted(bucket string) string {
	var allowed, refused, begun, served, turnedAway uint64
	for _, l := range w.Limiters {
		inForce := l.Engine().InForce()
		b, _ := inForce.BucketOrGlobal(bucket)
		allowed += inForce.BucketOutcomes(b).Allowed.Load()
		refused += inForce.BucketOutcomes(b).Refused.Load()
		if waits := inForce.WaitsIn(b); waits != nil {
			begun += waits.Begun.Load()
			n, _, _ := waits.Allowed.Read()
			served += n
			n, _, _ = waits.Refused.Read()
			turnedAway += n
		}
	}
	return fmt.Sprintf("%d allowed, %d refused; %d waits: %d allowed, %d refused", allowed, refused, begun, served, turnedAway)
}
