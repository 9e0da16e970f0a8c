package flood

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// scripted is a server that answers and counts as its script says for the time since the event.
type scripted struct {
	event  time.Time
	script func(since time.Duration) (_ answer, units int)

	mu   sync.Mutex
	used map[key]int
}

func (s *scripted) ask(_ context.Context, r request) answer {
	a, units := s.script(time.Since(s.event))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used[r.key] += units
	return a
}

func (s *scripted) counts(context.Context, []key) (map[key]int, error) {
	return maps.Clone(s.used), nil
}

func TestFailoverReportsWaitsAndUnits(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	allowed := answer{allowed: true}
	for name, c := range map[string]struct {
		from, to, takes time.Duration // requests that begin in this time take that long
		answer          answer
		units           int
		settle          error
		want            Outage
		wantErr         string
	}{
		"quick answers are no wait": {to: 10 * s, takes: 20 * ms, answer: allowed, units: 1, want: Outage{Answered: 4000}},
		"two timeouts": {
			to: 2 * s, takes: s, answer: answer{err: io.EOF},
			want: Outage{Answered: 3200, Unanswered: 16, Waited: 2 * s},
		},
		"a late wait that counts twice": {
			from: 6 * s, to: 6*s + 20*ms, takes: 340 * ms, answer: answer{allowed: true, degraded: true}, units: 2,
			want: Outage{Answered: 3872, Degraded: 8, Waited: 340 * ms, WaitedAtEnd: 340 * ms, Audit: Audit{Extra: 8, Twice: 8}},
		},
		"a wait beyond both ends": {
			from: -20 * ms, takes: 11 * s, answer: allowed, units: 1,
			want: Outage{Answered: 8, Waited: 10 * s, WaitedAtEnd: 5 * s},
		},
		"the last units are lost": {from: -40 * ms, answer: allowed, want: Outage{Answered: 4000, Audit: Audit{Lost: 16}}},
		"an early failure":        {from: -40 * ms, answer: answer{err: io.EOF}, wantErr: "before the event"},
		"a refusal":               {to: s, wantErr: "refused"},
		"no successor":            {settle: io.EOF, wantErr: "not replaced"},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := &scripted{event: time.Now().Add(leadIn), used: map[key]int{}}
			server.script = func(since time.Duration) (answer, int) {
				if since < c.from || since >= c.to {
					return allowed, 1
				}
				time.Sleep(c.takes)
				return c.answer, c.units
			}
			var happened time.Time
			f := Failover{
				Duration: 10 * s,
				Connect:  func() (Client, error) { return server, nil },
				Settle:   func() error { return c.settle },
				Event: func() error {
					happened = time.Now()
					return nil
				},
			}
			switch got, err := f.Run(t.Context()); {
			case !happened.Equal(server.event):
				t.Errorf("%s: the event was at %s, not %s", name, happened, server.event)
			case c.wantErr != "":
				if err == nil || !strings.Contains(err.Error(), c.wantErr) {
					t.Errorf("%s: got %v, want %q", name, err, c.wantErr)
				}
			case err != nil || *got != c.want:
				t.Errorf("%s: got %+v, %v, want %+v", name, got, err, c.want)
			}
		})
	}
}

func TestVanishDropsOnlyThePacketsOfItsProcess(t *testing.T) {
	const sockets = `Netid State Recv-Q Send-Q Local Address:Port Peer Address:Port Process
udp UNCONN 0 0 127.0.0.1:7946 0.0.0.0:* users:(("weir",pid=12,fd=3))
tcp ESTAB 0 0 [::ffff:127.0.0.1]:40000 [::ffff:127.0.0.1]:7947 users:(("weir",pid=12,fd=4))
tcp LISTEN 0 4096 *:8080 *:* users:(("weir",pid=123,fd=3))
`
	want := []string{
		"udp sport 7946 udp dport 1-65535", "udp dport 7946 udp sport 1-65535",
		"tcp sport 40000 tcp dport 7947", "tcp dport 40000 tcp sport 7947",
	}
	if got := packetsOf(12, sockets); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
