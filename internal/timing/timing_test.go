package timing

import (
	"fmt"
	"testing"
	"time"
)

const ms = time.Millisecond

// The defaults of nodes and clients. The timelines in clients/scenarios.json hold the clients to these fractions.
const (
	defaultForward = 100 * ms
	clientTimeout  = time.Second
	shareOfThree   = clientTimeout / 3 // of the first of three addresses
	shareOfOne     = clientTimeout / 2 // a single address gets two tries

	firstPing   = shareOfThree * 2 / 5
	trustedPing = shareOfOne / 3 // a call ignores the answers to earlier pings
)

func TestTimesFitTogether(t *testing.T) {
	atMost := func(a, b time.Duration, reason string) {
		t.Helper()
		if a > b {
			t.Errorf("%v exceeds %v, but %s", a, b, reason)
		}
	}
	below := func(a, b time.Duration, reason string) {
		t.Helper()
		atMost(a+1, b, reason)
	}
	below(Stale, shareOfThree, "a take must be stale before its client moves on, or it counts twice")
	below(LongWait, firstPing, "a node must report overload by a client's first ping, or the client repeats a queued call")
	below(LongWait, Stale, "a node must report overload before its queue drops takes")
	atMost(clientTimeout, BusyFor, "pings must report overload while a call of that time may still wait")
	atMost(BusyFor, OverloadedFor, "peers must be patient with a node as long as its clients are")
	below(Overloaded(defaultForward).Slow, Chronic, "a peer that misses the timeout must be replaced sooner than one that is only late")

	// With a longer forward timeout, a client's timeout below 900 ms, or a cluster at rest, a call may instead wait
	// for a hung node as it would for a healthy one.
	below(Normal(defaultForward).Silence, trustedPing, "behind one address, nodes must notice a hang before a client trusts a ping")
	below(Normal(defaultForward).Silence, Stale, "a node must notice each of its pauses that makes a take stale")
	below(Overloaded(defaultForward).Call, shareOfThree, "a node must ask the replica before its client moves on")
	below(Normal(defaultForward).Deaf, clientTimeout*3/4, "a node must give up on a deaf peer before a patient client moves on")

	for _, forward := range []time.Duration{ms, defaultForward, 250 * ms, time.Minute} {
		for _, l := range []Limits{Normal(forward), Overloaded(forward)} {
			atMost(l.Silence, l.MaxSilence, "a broken connection counts as MaxSilence, and must make a peer silent at once")
			atMost(l.Call, l.Silence, "a call must not wait for a peer whose replica may have taken over")
			atMost(Beat+100*ms, l.Silence, "a CPU limit stops a healthy peer for most of 100 ms")
			below(l.Late, l.Overdue, "an answer must count as late before it counts as missing")
			below(l.Slow, l.Deaf, "a call must leave a slow peer sooner than one that has only lost packets")
			below(200*ms+400*ms, l.Deaf, "a call must outlast two losses of one packet")
		}
	}
}

// The comment of package holder has these figures.
func TestLimitsGrowWithTheForwardTimeout(t *testing.T) {
	for want, limits := range map[string]Limits{
		"{100ms 150ms 70ms 40ms 300ms 20ms 300ms 700ms}":   Normal(20 * ms),
		"{100ms 150ms 150ms 40ms 300ms 100ms 300ms 700ms}": Normal(defaultForward),
		"{200ms 300ms 300ms 80ms 600ms 200ms 300ms 700ms}": Overloaded(defaultForward),
		"{1s 1.05s 1.05s 400ms 3s 1s 3s 7s}":               Normal(time.Second),
	} {
		if got := fmt.Sprint(limits); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
