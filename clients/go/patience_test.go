package weir

import (
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func advise(patience string) http.HandlerFunc {
	return respond(http.StatusOK, "application/json", `{"patience":`+patience+`}`)
}

func answerAfter(d time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(d)
		allowAll(w, r)
	}
}

func TestWaitsForALateNodeAsItsPingSays(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		node, pong http.HandlerFunc
		want       string
	}{
		"early":           {answerAfter(190 * ms), advise("1"), "190ms, 0 pings, 0 repeated, away false"},
		"in a queue":      {answerAfter(990 * ms), advise("1"), "990ms, 1 pings, 0 repeated, away false"},
		"in a long queue": {hang, advise("1"), "1s, 1 pings, 0 repeated, away true"},
		"lost packets":    {answerAfter(620 * ms), advise("0.75"), "620ms, 3 pings, 0 repeated, away false"},
		"dead connection": {hang, advise("0.75"), "750ms, 4 pings, 1 repeated, away false"},
		"a member hangs":  {hang, advise("0"), "500ms, 3 pings, 1 repeated, away false"},
		"the node hangs":  {hang, hang, "500ms, 3 pings, 1 repeated, away false"},
		"ping not found":  {hang, http.NotFound, "500ms, 3 pings, 1 repeated, away false"},
		"too much":        {hang, advise("7"), "1s, 1 pings, 0 repeated, away true"},
	} {
		for _, own := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", own), func(t *testing.T) {
				simulate(t, func(t *testing.T, w *world) {
					w.pong, w.ownHTTPClient = c.pong, own
					w.serve("late", c.node)
					other := w.serve("other", allowAll)
					client := w.client(Config{}, "late", "other")
					var d Decision
					took := elapsed(func() { d, _ = client.Decide(t.Context(), request) })
					same(t, "call", fmt.Sprintf("%s, %d pings, %d repeated, away %t", took, w.pings.Load(), other.Load(), d.Away), c.want)
				})
			})
		}
	}
}

// timelines is the section pings of scenarios.json, which explains the fields.
type timelines struct {
	Answers map[string]struct {
		Status int
		Body   string
	}
	Timelines []struct {
		Name        string
		Share, Ends int64
		OtherPing   int64 `json:"other_ping"`
		OtherAnswer int64 `json:"other_answer"`
		Answers     []string
		Pinged      []int64
	}
}

func TestTimelinesOfPings(t *testing.T) {
	const ms = time.Millisecond
	text, err := os.ReadFile("../scenarios.json")
	all := decode[struct{ Pings timelines }](t, text).Pings
	if err != nil || len(all.Timelines) == 0 {
		t.Fatal("no timelines: ", err)
	}
	for _, line := range all.Timelines {
		simulate(t, func(t *testing.T, w *world) {
			began := time.Now().Add(time.Duration(max(-line.OtherPing, 0)) * ms)
			now := func() int64 { return time.Since(began).Milliseconds() }
			var pinged []int64
			w.pong = func(w http.ResponseWriter, r *http.Request) {
				answer, ok := all.Answers[line.Answers[min(len(pinged), len(line.Answers)-1)]]
				pinged = append(pinged, now())
				if !ok {
					hang(w, r)
					return
				}
				respond(answer.Status, "application/json", answer.Body)(w, r)
			}
			w.serve("a", hang)
			c := w.client(Config{}, "a")
			n := c.nodes.all[0]
			a := &attempt{client: c, node: n, call: new(call), began: began, allotted: time.Duration(line.Share) * ms, left: time.Second}
			for {
				switch now() {
				case 0: // stands for never
				case line.OtherPing:
					n.pings.sent = time.Now()
					c.ping(n, time.Now(), time.Second)
				case line.OtherAnswer:
					n.pings.noteAlive()
				}
				if passed := time.Since(began); passed >= a.extend(passed) {
					break
				}
				synctest.Wait()
				time.Sleep(max(25*ms, time.Until(began)))
			}
			same(t, line.Name, fmt.Sprint(pinged, now()), fmt.Sprint(line.Pinged, line.Ends))
		})
	}
}

func TestWaitsWhileOnlyPingsLag(t *testing.T) {
	for want, pong := range map[string]http.HandlerFunc{"900ms": hang, "500ms": http.NotFound} {
		simulate(t, func(t *testing.T, w *world) {
			w.pong = pong
			var begun atomic.Bool
			w.serve("a", func(w http.ResponseWriter, r *http.Request) {
				if !begun.Swap(true) {
					time.Sleep(900 * time.Millisecond)
				}
				allowAll(w, r)
			})
			c := w.client(Config{}, "a")
			var others sync.WaitGroup
			others.Go(func() {
				for range 10 {
					time.Sleep(99 * time.Millisecond)
					c.DecideAll(t.Context(), []Request{request})
				}
			})
			same(t, "time", elapsed(func() { c.DecideAll(t.Context(), []Request{request}) }).String(), want)
			others.Wait()
		})
	}
}

func TestOverloadedNodeVouchesForTheOthers(t *testing.T) {
	for patience, want := range map[string]bool{"1": true, "0.75": false} {
		simulate(t, func(t *testing.T, w *world) {
			w.pong = advise(patience)
			w.serve("a", allowAll)
			c := w.client(Config{}, "a", "b")
			c.ping(c.nodes.all[0], time.Now(), time.Second)
			same(t, "calls wait for the other node", c.nodes.all[1].pings.areLagging(time.Second), want)
		})
	}
}

func TestLateCallsShareAPing(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.pong = advise("1")
		calls := w.serve("a", answerAfter(900*time.Millisecond))
		c := w.client(Config{}, "a")
		var callers sync.WaitGroup
		for range 50 {
			callers.Go(func() { c.DecideAll(t.Context(), []Request{request}) })
		}
		callers.Wait()
		same(t, "calls, pings and failures", fmt.Sprint(calls.Load(), w.pings.Load(), w.away.Load()), "50 1 0")
	})
}

func TestOverloadedNodeIsNotSkipped(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.pong = advise("1")
		s := newStoppable(t, w)
		for range maxTimeouts + 1 {
			same(t, "in the flood", s.uncounted(1), 1)
		}
		s.resumed.Store(true)
		same(t, "after it", s.uncounted(10), 0)
	})
}

func TestChargeTriesANodeThatHasHung(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		s := newStoppable(t, w)
		for range maxTimeouts {
			s.uncounted(1)
		}
		s.resumed.Store(true)
		charge := request
		charge.Action = Charge
		_, err := s.client.Decide(t.Context(), charge)
		same(t, "error", err, nil)
	})
}
