package integration_test

import (
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	weir "weir/clients/go"
)

const fourShared = `{version: 1, buckets: {jobs: {limit: 4, hold: 5m, key: []}}, routes: {"*": [jobs]}}`

// A link is the way from one process to the node.
type link struct {
	clockSetter
	isCut       atomic.Bool
	lostAnswers atomic.Int32 // lostAnswers is the number of further calls that the node decides in vain.
}

func (l *link) RoundTrip(r *http.Request) (*http.Response, error) {
	if l.isCut.Load() {
		r.Body.Close()
		return nil, errors.New("the link is cut")
	}
	resp, err := l.clockSetter.RoundTrip(r)
	if err == nil && l.lostAnswers.Add(-1) >= 0 {
		resp.Body.Close()
		return nil, errors.New("the answer is lost")
	}
	return resp, err
}

// process returns the client of a process, and its link.
func (w *queueWorld) process(host string) (*weir.Client, *link) {
	l := &link{clockSetter: clockSetter{w, w.transport(host)}}
	c, err := weir.New(weir.Config{
		Nodes: []string{"http://" + w.node.API}, WhenAway: weir.Failing,
		HTTPClient: &http.Client{Transport: l}, Log: slog.New(slog.NewTextHandler(&w.log, nil)),
	})
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(c.Close)
	return c, l
}

// inUse returns the number of occupied slots, or -1 if the node does not answer.
func inUse(c *weir.Client) int {
	peek := jobOf(visitorIP)
	peek.Action = weir.Peek
	d, err := c.Decide(ctx, peek)
	if err != nil {
		return -1
	}
	return int(d.Buckets[0].Used)
}

// secondsUntilUsed looks at the slots once a second for a minute. It returns after how many seconds so many were in use, or -1.
func secondsUntilUsed(c *weir.Client, used int) int {
	for seconds := range 60 {
		if inUse(c) == used {
			return seconds
		}
		time.Sleep(time.Second)
	}
	return -1
}

func TestRetryAfterALostAnswerTakesNoSecondSlot(t *testing.T) {
	check := weir.Check{Key: "k", Limit: 4, Hold: time.Hour}
	for name, take := range map[string]func(*queueWorld, *weir.Client) (used int){
		"Acquire": func(w *queueWorld, c *weir.Client) int {
			w.occupy(c, time.Hour)
			return inUse(c)
		},
		"Decide": func(_ *queueWorld, c *weir.Client) int {
			c.Decide(ctx, jobOf(visitorIP))
			return inUse(c)
		},
		"DecideAll": func(_ *queueWorld, c *weir.Client) int {
			c.DecideAll(ctx, []weir.Request{jobOf(visitorIP), jobOf(visitorIP)})
			return inUse(c) - 1
		},
		"Check": func(_ *queueWorld, c *weir.Client) int {
			result, _ := c.Check(ctx, weir.All, check)
			return int(result.Checks[0].Used)
		},
	} {
		withQueue(t, fourShared, func(t *testing.T, w *queueWorld) {
			c, link := w.process("api")
			link.lostAnswers.Store(1)
			same(t, "slots in use after "+name, take(w, c), 1)
		})
	}
}

func TestTakeWithoutAnyAnswerLeavesNoSlot(t *testing.T) {
	check := weir.Check{Key: "k", Limit: 4, Hold: time.Hour}
	peek := jobOf(visitorIP)
	peek.Action = weir.Peek
	for name, take := range map[string]func(*weir.Client){
		"Decide":    func(c *weir.Client) { c.Decide(ctx, jobOf(visitorIP)) },
		"DecideAll": func(c *weir.Client) { c.DecideAll(ctx, []weir.Request{peek, jobOf(visitorIP)}) },
		"Check":     func(c *weir.Client) { c.Check(ctx, weir.All, check) },
	} {
		withQueue(t, fourShared, func(t *testing.T, w *queueWorld) {
			c, link := w.process("api")
			rival, _ := w.process("rival")
			used := func() int {
				result, _ := rival.Peek(ctx, weir.All, check)
				return inUse(rival) + int(result.Checks[0].Used)
			}
			take(c)
			link.lostAnswers.Store(2)
			take(c)
			same(t, "slots in use after "+name, used(), 2)
			time.Sleep(1500 * time.Millisecond)
			same(t, "slots in use soon after "+name, used(), 1)
		})
	}
}

func TestRetryThatAnotherBucketRefusesLeavesNoSlot(t *testing.T) {
	const rules = `{version: 1, buckets: {once: {limit: 1, window: 1h}, jobs: {limit: 4, hold: 5m}}, routes: {"*": [once, jobs]}}`
	withQueue(t, rules, func(t *testing.T, w *queueWorld) {
		c, link := w.process("api")
		link.lostAnswers.Store(1)
		d, _ := c.Decide(ctx, jobOf(visitorIP))
		same(t, "the reason", d.Reason, "bucket")
		d, _ = c.Decide(ctx, weir.Request{Action: weir.Peek, Buckets: []string{"jobs"}, Caller: weir.Caller{IP: visitorIP}})
		same(t, "slots in use", d.Buckets[0].Used, 0)
	})
}

func TestJobsThatEndInAnOutageFreeTheirSlotsAfterIt(t *testing.T) {
	withQueue(t, fourShared, func(t *testing.T, w *queueWorld) {
		c, link := w.process("api")
		w.occupy(c, time.Second)
		d, _ := c.Decide(ctx, jobOf(visitorIP))
		release := c.Keep(ctx, jobOf(visitorIP), d)
		_, reservation, _ := c.Reserve(ctx, jobOf(visitorIP), 1)
		same(t, "slots in use", inUse(c), 3)

		link.isCut.Store(true)
		release()
		same(t, "Settle reports the outage", errors.Is(reservation.Settle(ctx, 1), weir.ErrAway), true)
		time.Sleep(29500 * time.Millisecond)
		link.isCut.Store(false)
		rival, _ := w.process("rival")
		same(t, "seconds until all slots are free", secondsUntilUsed(rival, 0), 3) // The last release is sent after 1 + 31 s.
	})
}

func TestSlotsOfAKilledProcessReturnWithinSeconds(t *testing.T) {
	withQueue(t, fourShared, func(t *testing.T, w *queueWorld) {
		killed, link := w.process("killed")
		rival, _ := w.process("rival")
		for range 4 {
			w.occupy(killed, time.Hour)
		}
		same(t, "seconds until a running job loses its slot", secondsUntilUsed(rival, 3), -1)
		link.isCut.Store(true)
		if seconds := secondsUntilUsed(rival, 0); seconds < 7 || seconds > 15 {
			t.Errorf("the slots are free after %d s, want 7 to 15", seconds)
		}
		link.isCut.Store(false)
		time.Sleep(3 * time.Second)
		same(t, "slots in use if the process was only cut off", inUse(rival), 4)
	})
}

func TestRunningJobKeepsItsSlot(t *testing.T) {
	for name, c := range map[string]struct {
		lasts     time.Duration
		hitsRival bool
	}{
		"a pause of its process":     {6 * time.Second, false},
		"an outage":                  {30 * time.Second, true},
		"an outage of almost a hold": {290 * time.Second, true},
	} {
		for phase := range 5 {
			withQueue(t, fourShared, func(t *testing.T, w *queueWorld) {
				worker, link := w.process("worker")
				rival, rivalsLink := w.process("rival")
				w.occupy(worker, time.Hour)
				time.Sleep(time.Duration(phase) * 1100 * time.Millisecond)
				link.isCut.Store(true)
				rivalsLink.isCut.Store(c.hitsRival)
				time.AfterFunc(c.lasts, func() {
					link.isCut.Store(false)
					rivalsLink.isCut.Store(false)
				})
				for end := time.Now().Add(c.lasts); time.Now().Before(end); {
					same(t, "seconds until the slot is free in "+name, secondsUntilUsed(rival, 0), -1)
				}
				same(t, "slots in use after "+name, secondsUntilUsed(rival, 1) >= 0, true)
			})
		}
	}
}
