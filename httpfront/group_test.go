package httpfront

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/httpfront/internal/server"
	"weir/internal/admission"
	"weir/internal/timing"
	"weir/internal/traces"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/apitest"
)

// backlog is a node whose calls wait until release starts all of them.
type backlog struct {
	queue   *admission.Queue
	running []admission.Ticket
	panics  atomic.Bool

	mu    sync.Mutex
	sizes []int // of its groups
}

const (
	backlogUnits = 100
	opening      = 10 * time.Millisecond // a burst of connections opens with pauses
)

func newBacklog(w *world) *backlog {
	b := &backlog{queue: admission.NewSized(backlogUnits, func() bool { return false })}
	for range backlogUnits {
		b.running = append(b.running, b.queue.Join(admission.Call{}))
	}
	groups := &w.Together(setup{Rules: backlogRules, ForwardAuth: true, Queue: b.queue}, "n1", "n2")[0].Front.(*Front).groups
	decide := groups.decideTogether
	groups.decideTogether = func(ctx context.Context, batches ...*limiter.Batch) {
		if b.panics.Load() {
			panic("a bug")
		}
		b.mu.Lock()
		b.sizes = append(b.sizes, len(batches))
		slices.Sort(b.sizes)
		b.mu.Unlock()
		decide(ctx, batches...)
	}
	return b
}

func (b *backlog) release(after time.Duration) {
	time.Sleep(opening + after)
	for i := range b.running {
		b.running[i].Finish()
	}
}

const backlogRules = `version: 1
buckets:
  plain: {limit: 9, period: day, counts: cost}
  window: {limit: 8, window: 1h}
  fixed: {limit: 7, fixed: 1h}
  rolling: {limit: 6, rolling: 1h}
  slots: {limit: 5, hold: 1m}
  shadow: {limit: 4, window: 1h, enforce: false}
routes: {GET /plain: [plain]}
`

const plainTake = `{"route":"GET /plain","caller":{"account":"1"}}`

func TestOnlyLateSingleTakesFormGroups(t *testing.T) {
	for _, c := range []struct {
		path, body string
		wait       time.Duration
		want       string // sizes of the groups, and answers by status
	}{
		{"/v1/decide", plainTake, timing.LongWait, "[8 32] map[200:40]"},
		{"/v1/forward-auth", "", timing.LongWait, "[8 32] map[200:9 429:31]"},
		{"/v1/decide", plainTake, timing.LongWait - opening - 1, "[] map[200:40]"},
		{"/v1/decide", "[" + plainTake + "," + plainTake + "]", timing.LongWait, "[] map[200:40]"},
		{"/v1/decide", `{"action":"peek",` + plainTake[1:], timing.LongWait, "[] map[200:40]"},
	} {
		virtually(t, func(t *testing.T, w *world) {
			b := newBacklog(w)
			var conns []*apitest.Conn
			for range 40 {
				conns = append(conns, begin(w, caller, c.path, c.body))
			}
			b.release(c.wait)
			statuses := map[int]int{}
			for _, conn := range conns {
				statuses[conn.Receive().Status]++
			}
			same(t, c.path+" "+c.body, fmt.Sprint(b.sizes, statuses), c.want)
		})
	}
}

func TestTracedCallJoinsNoGroup(t *testing.T) {
	take := []limiter.Item{{Request: new(policy.Request)}}
	same(t, "untraced", mayJoinGroup(&server.Request{WaitedLong: true}, take), true)
	same(t, "traced", mayJoinGroup(&server.Request{WaitedLong: true, Span: new(traces.Span)}, take), false)
}

func TestEachCallOfAGroupGetsItsOwnAnswer(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		b := newBacklog(w)
		invalid := begin(w, caller, "/v1/decide", `{"buckets":["unknown"],"caller":{"account":"1"}}`)
		begin(w, caller, "/v1/decide", plainTake).Close()
		var conns []*apitest.Conn
		for i := 1; i <= 9; i++ {
			conns = append(conns, begin(w, caller, "/v1/decide", fmt.Sprintf(`{"route":"GET /plain","cost":%d,"caller":{"account":"%[1]d"}}`, i)))
		}
		b.release(timing.Stale)
		var left []string
		for _, conn := range conns {
			left = append(left, remainingUnits.FindStringSubmatch(conn.Receive().Body)[1])
		}
		same(t, "left", fmt.Sprint(left), "[8 7 6 5 4 3 2 1 0]")
		same(t, "the invalid one", invalid.Receive().Status, 400)
		same(t, "groups", fmt.Sprint(b.sizes), "[10]")
	})
}

func TestGroupKeepsEveryKindOfLimit(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		b := newBacklog(w)
		conns := map[string][]*apitest.Conn{}
		for range 10 {
			for _, bucket := range []string{"plain", "window", "fixed", "rolling", "slots", "shadow"} {
				body := fmt.Sprintf(`{"buckets":[%q],"caller":{"account":"1"}}`, bucket)
				conns[bucket] = append(conns[bucket], begin(w, caller, "/v1/decide", body))
			}
		}
		b.release(timing.LongWait)
		allowed := map[string]int{}
		for bucket := range conns {
			for _, conn := range conns[bucket] {
				if strings.HasPrefix(conn.Receive().Body, `{"allowed":true`) {
					allowed[bucket]++
				}
			}
		}
		same(t, "allowed", fmt.Sprint(allowed), "map[fixed:7 plain:9 rolling:6 shadow:10 slots:5 window:8]")
		same(t, "groups", fmt.Sprint(b.sizes), "[28 32]")
	})
}

func TestPanicFailsTheWholeGroup(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		b := newBacklog(w)
		b.panics.Store(true)
		first := begin(w, caller, "/v1/decide", plainTake)
		second := begin(w, caller, "/v1/decide", plainTake)
		b.release(timing.LongWait)
		same(t, "statuses", fmt.Sprint(first.Receive().Status, second.Receive().Status), "500 500")
	})
}
