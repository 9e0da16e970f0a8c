package server

import (
	"io"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/admission"
)

// leaveEarly sends a call and closes its connection. The server has just stood still, and then keeps the call in its
// queue. leaveEarly returns the API listener, and whether the handler was told that the call is abandoned.
func leaveEarly(t *testing.T, network network, stoodStill, queued time.Duration) (*limitedListener, bool) {
	abandoned := make(chan bool, 1)
	handle := func(r *Request) Answer {
		abandoned <- r.Abandoned
		return JSON(nil)
	}
	queue := admission.NewSized(1, func() bool { return false })
	running := queue.Join(admission.Call{})
	if queued == 0 {
		running.Finish()
	}
	left := make(chan struct{})
	n := &node{t: t, network: network, client: new(http.Client), server: New(Config{
		Endpoints: []Endpoint{{Method: "POST", Path: "/take", Listener: OnAPI, Role: RoleDecide, Handle: handle, TurnAway: handle}},
		Log:       slog.New(slog.DiscardHandler),
		Queue:     queue,
		StoodStill: func() time.Duration {
			<-left
			return stoodStill
		},
	})}
	n.listen()
	defer n.close()
	conn, err := network.Dialer(caller)(t.Context(), n.api)
	if err != nil {
		t.Fatal(err)
	}
	io.WriteString(conn, "POST /take HTTP/1.1\r\nHost: n1\r\nContent-Length: 0\r\n\r\n")
	synctest.Wait()
	conn.Close()
	close(left)
	time.Sleep(queued)
	running.Finish()
	return n.server.listeners[0], <-abandoned
}

func TestPauseOfTheProcessCountsAsWaiting(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		stoodStill, queued time.Duration
		want               bool
	}{
		{249 * ms, 0, false},
		{250 * ms, 0, true},
		{200 * ms, 49 * ms, false},
		{200 * ms, 50 * ms, true},
	} {
		virtually(t, func(t *testing.T, network network) {
			if _, abandoned := leaveEarly(t, network, c.stoodStill, c.queued); abandoned != c.want {
				t.Errorf("after a pause of %v and %v in the queue, abandoned is %t", c.stoodStill, c.queued, abandoned)
			}
		})
	}
}

func TestDroppedCallPassesAllTurnstiles(t *testing.T) {
	virtually(t, func(t *testing.T, network network) {
		l, _ := leaveEarly(t, network, 0, time.Second)
		for name, stile := range map[string]*turnstile{"arrivals": l.arrivals, "drops": l.drops, "departures": l.departures} {
			if stile == nil || stile.passed != 1 {
				t.Errorf("the call has not passed the turnstile of %s once", name)
			}
		}
	})
}
