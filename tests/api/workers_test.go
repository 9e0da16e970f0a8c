package api

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// turn is what one worker got from one Wait.
type turn struct {
	weir.Checked
	cost           int
	sent, answered int64 // positions among the events of all workers
}

// worker is the transport of a client that makes one call at a time.
type worker struct {
	http.Transport
	events *atomic.Int64
	last   turn
}

func (w *worker) RoundTrip(r *http.Request) (*http.Response, error) {
	w.last.sent = w.events.Add(1)
	defer func() { w.last.answered = w.events.Add(1) }()
	return w.Transport.RoundTrip(r)
}

// The clock of the nodes stands still, so each delay is the exact time of a turn.
func TestEightWorkersOnThreeNodesTakeTurns(t *testing.T) {
	t.Parallel()
	const workers, rounds, burst, unit = 8, 5, 60, 200 * time.Microsecond
	nodes := nodetest.Start(t, 3, nodetest.ParsePolicy(t, "version: 1"), testclock.New()).Addresses()
	var events atomic.Int64
	var running sync.WaitGroup
	turns := make([]turn, workers*rounds)
	for i, cost := range [workers]int{5, 5, 5, 5, 5, 5, 5, 60} {
		w := &worker{events: &events}
		client, err := weir.New(weir.Config{
			Nodes: []string{"http://" + nodes[i%3]}, WhenAway: weir.Failing, Timeout: time.Minute, HTTPClient: &http.Client{Transport: w},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		running.Go(func() {
			for round := range rounds {
				result, err := client.Wait(t.Context(), weir.Check{Key: "llm", Limit: 5000, Window: time.Second, Burst: burst, Wait: time.Minute, Cost: &cost})
				if err != nil || !result.Allowed || result.Degraded {
					t.Errorf("a cost of %d: %+v, %v", cost, result, err)
				}
				turns[i*rounds+round] = turn{result, cost, w.last.sent, w.last.answered}
			}
		})
	}
	if running.Wait(); t.Failed() {
		return
	}
	same(t, "calls", int(events.Load()/2), len(turns))
	slices.SortFunc(turns, func(a, b turn) int { return cmp.Compare(a.Delay.Duration, b.Delay.Duration) })
	spent := 0
	for i, this := range turns {
		if spent += this.cost; this.Delay.Duration > 0 {
			same(t, "the earliest turn that keeps the rate", this.Delay.Duration, time.Duration(spent-burst)*unit)
		} else if spent > burst {
			t.Errorf("%d units went ahead at once", spent)
		}
		for _, later := range turns[i:] {
			if later.Delay != this.Delay && later.answered < this.sent {
				t.Errorf("the turn at %v overtook the one at %v", this.Delay, later.Delay)
			}
		}
	}
}

// A sleep would outlast the test.
func TestReservationsLeaveTheSleepToTheWorker(t *testing.T) {
	t.Parallel()
	rules := "version: 1\nbuckets: {llm: {limit: 10, window: 1h, wait: 9h, counts: cost, key: []}}"
	node := nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New()).Addresses()[0]
	client, err := weir.New(weir.Config{Nodes: []string{"http://" + node}, WhenAway: weir.Failing, Timeout: time.Minute})
	same(t, "error", err, nil)
	defer client.Close()
	for i := range 4 {
		want := fmt.Sprint(true, time.Duration(i)*time.Hour, nil)
		turn, _, err := client.ReserveChecks(t.Context(), 10, weir.Check{Key: "llm", Limit: 10, Window: time.Hour, Wait: 9 * time.Hour})
		same(t, "checks", fmt.Sprint(turn.Allowed, turn.Delay.Duration, err), want)
		d, _, err := client.Reserve(t.Context(), weir.Request{Buckets: []string{"llm"}, CanWait: true}, 10)
		same(t, "a bucket", fmt.Sprint(d.Allowed, d.Delay.Duration, err), want)
	}
}

// timeTravel is a transport that moves the nodes' clock by each delay, as if the worker's sleep had taken that time.
type timeTravel struct {
	http.Transport
	clock     *testclock.Clock
	calls     int
	meanwhile func() // runs during the next sleep
}

func (tt *timeTravel) RoundTrip(r *http.Request) (*http.Response, error) {
	tt.calls++
	response, err := tt.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	_, body := nodetest.ReadAnswer(response, nil)
	response.Body = io.NopCloser(strings.NewReader(body))
	if m := regexp.MustCompile(`"delay":([\d.]+)`).FindStringSubmatch(body); m != nil {
		tt.meanwhile()
		delay, _ := time.ParseDuration(m[1] + "s")
		tt.clock.Advance(delay)
	}
	return response, nil
}

func TestWorkerThatWakesInAPauseLinesUpAgain(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	nodes := nodetest.Start(t, 1, nodetest.ParsePolicy(t, "version: 1"), testclock.New())
	transport := &timeTravel{clock: nodes.Clock}
	client, err := weir.New(weir.Config{
		Nodes: []string{"http://" + nodes.Addresses()[0]}, WhenAway: weir.Failing, Timeout: time.Minute, HTTPClient: &http.Client{Transport: transport},
	})
	same(t, "error", err, nil)
	defer client.Close()
	for i, c := range []struct {
		requeue bool
		pause   time.Duration
		want    string
	}{
		{false, 40 * ms, "true after 10ms, 3 calls"},
		{true, 5 * ms, "true after 10ms, 4 calls"},
		{true, 40 * ms, "true after 40ms, 6 calls"},
		{true, 51 * ms, "false after 10ms, 5 calls"},
	} {
		key := fmt.Sprint(i)
		checks := []weir.Check{
			{Key: key, Limit: 9, Period: "month"},
			{Key: key, Limit: 1, Window: 10 * ms, Wait: 50 * ms, Requeue: c.requeue},
			{Key: key, Limit: 9, Window: time.Hour, Wait: time.Hour},
		}
		transport.calls = 0
		transport.meanwhile = sync.OnceFunc(func() { same(t, "the pause", client.Pause(t.Context(), c.pause, checks...), nil) })
		var turn weir.Checked
		for range 2 {
			turn, err = client.Wait(t.Context(), checks...)
			same(t, "error", err, nil)
		}
		same(t, "the second turn", fmt.Sprintf("%t after %v, %d calls", turn.Allowed, turn.Delay.Duration, transport.calls), c.want)
		month, _ := client.Peek(t.Context(), weir.All, checks[0])
		same(t, "the period", month.Checks[0].Used, 2)
	}

	window := weir.Check{Key: "reset", Limit: 1, Window: 10 * ms, Wait: 50 * ms, Requeue: true}
	same(t, "a long pause", client.Pause(t.Context(), time.Minute, window), nil)
	_, err = client.Reset(t.Context(), window)
	same(t, "its reset", err, nil)
	for _, want := range []string{"true 0s <nil>", "true 10ms <nil>"} {
		turn, err := client.Wait(t.Context(), window)
		same(t, "a turn after the reset", fmt.Sprint(turn.Allowed, turn.Delay.Duration, err), want)
	}
	same(t, "a pause of many windows", client.Pause(t.Context(), ms, slices.Repeat([]weir.Check{window}, 501)...), nil)
}
