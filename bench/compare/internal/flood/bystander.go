package flood

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// bystander is a client that has nothing to do with the flood.
type bystander struct {
	ask    func(context.Context, request) answer
	ledger *ledger
	sent   uint64
}

// Calls is what the bystander has seen. Latencies count from the time at which a call was due, and include failed calls.
type Calls struct {
	Failed, Degraded  int
	P50, P99, Slowest time.Duration
}

// warm sends requests that must all be allowed.
func (b *bystander) warm(ctx context.Context, requests []request) error {
	for some := range slices.Chunk(requests, 100) {
		answers := make([]answer, len(some))
		var calls sync.WaitGroup
		for i, r := range some {
			calls.Go(func() { answers[i] = b.ask(ctx, r) })
		}
		calls.Wait()
		for i, a := range answers {
			if !a.allowed {
				return fmt.Errorf("a request of the warm-up was not allowed (error: %v)", a.err)
			}
			b.ledger.note(some[i].key, a)
		}
	}
	return nil
}

// send sends requests at fixed times, whether or not the earlier ones have their answers. It then waits for all.
func (b *bystander) send(ctx context.Context, rate int, duration time.Duration) Calls {
	every := time.Second / time.Duration(rate)
	answers := make([]answer, duration/every)
	latencies := make([]time.Duration, len(answers))
	began := time.Now()
	var calls sync.WaitGroup
	for i := range answers {
		due := began.Add(time.Duration(i) * every)
		if !sleepUntil(ctx, due) {
			break
		}
		r := nth(b.sent)
		b.sent++
		calls.Go(func() {
			answers[i] = b.ask(ctx, r)
			latencies[i] = time.Since(due)
			b.ledger.note(r.key, answers[i])
		})
	}
	calls.Wait()
	return summarize(answers, latencies)
}

func summarize(answers []answer, latencies []time.Duration) Calls {
	slices.Sort(latencies)
	n := len(latencies)
	c := Calls{P50: latencies[n/2], P99: latencies[n*99/100], Slowest: latencies[n-1]}
	for _, a := range answers {
		switch {
		case a.err != nil:
			c.Failed++
		case a.degraded:
			c.Degraded++
		}
	}
	return c
}

// sleepUntil returns false if the context ends first.
func sleepUntil(ctx context.Context, at time.Time) bool {
	select {
	case <-time.After(time.Until(at)):
		return true
	case <-ctx.Done():
		return false
	}
}
