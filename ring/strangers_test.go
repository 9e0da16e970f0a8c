package ring

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/tests/kit/fabric"
)

// stranger takes part in the gossip with any metadata, and accepts all members.
type stranger struct {
	delegate
	metadata []byte
}

func (s stranger) NodeMeta(int) []byte                      { return s.metadata }
func (stranger) NotifyJoin(*memberlist.Node)                {}
func (stranger) NotifyUpdate(*memberlist.Node)              {}
func (stranger) NotifyLeave(*memberlist.Node)               {}
func (stranger) NotifyConflict(_, _ *memberlist.Node)       {}
func (stranger) NotifyAlive(*memberlist.Node) error         { return nil }
func (stranger) NotifyMerge(nodes []*memberlist.Node) error { return nil }

// startStranger starts a stranger with the name at a node's address.
func (w *world) startStranger(name string, node int, metadata []byte) *gossip {
	w.t.Helper()
	config := Config{Self: Member{Name: name}, Label: "test", FailAfter: time.Second, Log: slog.New(slog.DiscardHandler)}
	g, err := startGossip(config, net.ParseIP(host(node)), 7946, w.net.Transport(address(node)), stranger{metadata: metadata})
	if err != nil {
		w.t.Fatal(err)
	}
	return g
}

func TestRefusesMembersWithBadNames(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		var log logged
		a := w.start(1, func(c *Config) { c.Log = log.logger() })
		said, err := encodeMetadata(Member{Boot: 9, State: Active, RPC: "r"}, 0)
		if err != nil {
			t.Fatal(err)
		}
		for i, name := range []string{strings.Repeat("x", 256), "a\nb", "a\xff", "\u200b"} {
			node := 2 + i
			g := w.startStranger(name, node, said)
			_, _ = g.Join([]string{address(1)}) // whether it fails does not matter
			time.Sleep(3 * time.Second)
			if got := states(a); got != "n1:active" {
				t.Errorf("the name %.20q: %s", name, got)
			}
			if err := g.Shutdown(); err != nil {
				t.Error(err)
			}
		}
		if says := log.String(); !strings.Contains(says, "refused a node") || !strings.Contains(says, "a member's name has 1 to 255 printable bytes") {
			t.Errorf("the log says %q", says)
		}
	})
}

// A node that repeats old gossip does not bring it back. A new run of the member comes back.
func TestMemberThatHasLeftStaysAway(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, b := w.start(1), w.start(2)
		w.within(5*time.Second, "agreement", agree("n1:active n2:active", a, b))
		said := *b.metadata.Load()
		b.SetState(Leaving)
		w.within(5*time.Second, "its leaving is known", agree("n1:active n2:leaving", a))
		if err := b.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.crash(2)
		time.Sleep(time.Minute) // until gossip has forgotten it
		g := w.startStranger("n2", 3, said)
		for range 50 {
			_, _ = g.Join([]string{address(1)}) // whether it fails does not matter
			time.Sleep(100 * time.Millisecond)
			if got := states(a); got != "n1:active" {
				t.Fatalf("the member sees %s", got)
			}
		}
		if err := g.Shutdown(); err != nil {
			t.Error(err)
		}
		again := w.start(2)
		w.within(5*time.Second, "agreement with its next run", agree("n1:active n2:active", a, again))
	})
}

func TestLimitsMembers(t *testing.T) {
	r := newMemberTable()
	start := time.Unix(1_767_225_600, 0)
	has := func(name string) bool {
		return slices.ContainsFunc(r.all(), func(m Member) bool { return m.Name == name })
	}
	for i := range maxMembers + 1 {
		r.alive(Member{Name: fmt.Sprint("n", i), State: Active})
	}
	if n := len(r.all()); n != maxMembers || has(fmt.Sprint("n", maxMembers)) {
		t.Errorf("%d members, want the first %d", n, maxMembers)
	}
	r.gone("n7", start)
	r.gone("n3", start.Add(time.Second))
	r.alive(Member{Name: "new", State: Active})
	if !has("new") || has("n7") || !has("n3") || len(r.all()) != maxMembers {
		t.Error("the new member does not replace the one that failed first")
	}
	for i := range uint64(maxMembers + 1) {
		r.alive(Member{Name: "n5", State: Leaving, Boot: i})
		r.gone("n5", start.Add(time.Duration(i)))
	}
	if _, first := r.left[run{"n5", 0}]; first || len(r.left) != maxMembers {
		t.Errorf("%d runs are remembered, want the last %d", len(r.left), maxMembers)
	}
}

func TestMemberTableRemembersRunsThatHaveLeft(t *testing.T) {
	r := newMemberTable()
	start := time.Unix(1_767_225_600, 0)
	m := Member{Name: "n5", State: Leaving, Boot: 5}
	r.alive(m)
	r.gone("n5", start)
	if all := r.all(); len(all) != 0 {
		t.Errorf("a member that has left is listed: %v", all)
	}
	next := Member{Name: "n5", Boot: 6}
	if r.hasLeft(m, start.Add(deadGossip-1)) || !r.hasLeft(m, start.Add(deadGossip)) || r.hasLeft(next, start.Add(deadGossip)) {
		t.Error("only this run has left, and only when no member contradicts any more")
	}
	r.forgetOld(start.Add(rememberFor + time.Second))
	if n := len(r.left); n != 0 {
		t.Errorf("%d runs are remembered for ever", n)
	}
}

// The first node has no seeds. It restarts so fast that no other node sees it die, and is alone until another node calls Refresh
// for it.
func TestRefreshRejoinsMember(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		none := func(c *Config) { c.Seeds = nil }
		a := w.start(1, none)
		b := w.start(2, func(c *Config) { c.Seeds = []string{address(1)} })
		w.within(time.Second, "both see both", agree("n1:active n2:active", a, b))
		w.crash(1)
		a = w.start(1, none)
		b.Refresh("nobody")
		b.Refresh("n1")
		took := w.within(time.Second, "they are one cluster again", func() bool {
			m, _ := b.View().Member("n1")
			return m.Boot == a.Self().Boot && agree("n1:active n2:active", a, b)()
		})
		t.Logf("after %s", took)
	})
}

func TestLeaveAfterCloseDoesNothing(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.start(1)
		if err := a.Close(); err != nil {
			t.Error(err)
		}
		if err := a.Leave(t.Context()); err != nil {
			t.Errorf("Leave after Close: %v", err)
		}
	})
}

// virtual is the transport of a node for which all addresses lead to itself.
type virtual struct {
	*fabric.Transport
	own   string
	dials atomic.Int64
}

func (v *virtual) DialTimeout(_ string, timeout time.Duration) (net.Conn, error) {
	v.dials.Add(1)
	return v.Transport.DialTimeout(v.own, timeout)
}

// The seed is another address of the same node, for example a virtual one.
func TestIsNotAloneIfSeedIsItself(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		v := &virtual{own: address(1)}
		began := time.Now()
		a := w.start(1, func(c *Config) {
			v.Transport = w.net.Transport(address(1))
			c.Seeds, c.Transport = []string{"10.0.0.9:7946"}, v
		})
		if took := time.Since(began); took < time.Second {
			t.Errorf("it took itself for another after %s", took)
		}
		w.within(time.Second, "it is active", agree("n1:active", a))
		before := v.dials.Load()
		for range 60 {
			time.Sleep(time.Second) // virtual
			if a.Alone() {
				t.Fatalf("it is alone: %v", a.JoinErrors())
			}
		}
		if n := v.dials.Load() - before; n < 4 || n > 8 {
			t.Errorf("it joins itself %d times in a minute", n)
		}
	})
}

// The rest of the library's log is for debugging.
func TestLogsWarningsOfLibrary(t *testing.T) {
	var log logged
	l := libraryLog{log.logger(), new(udpAcks)}
	for _, line := range []string{
		"[DEBUG] memberlist: Stream connection from=10.0.0.2:1\n",
		"[WARN] memberlist: Was able to connect to n2 over TCP but UDP probes failed, network may be misconfigured\n",
		"[ERR] memberlist: discarding stream with unacceptable label \"blue\": from=10.0.0.2:1\n",
		"[ERR] memberlist: discarding stream with unacceptable label \"\": from=10.0.0.3:1\n", // a port check
	} {
		if n, err := l.Write([]byte(line)); n != len(line) || err != nil {
			t.Errorf("%d, %v", n, err)
		}
	}
	var says strings.Builder
	for line := range strings.Lines(log.String()) {
		_, rest, _ := strings.Cut(line, " ") // the time
		says.WriteString(rest)
	}
	const want = `level=WARN msg="a node answers gossip in time only by TCP, so it may count as failed; look at the CPU load of both nodes, and if that is low, open its --gossip port for UDP" node=n2
level=WARN msg="gossip of another cluster is refused; nodes of one cluster have the same label" peer=10.0.0.2:1
`
	if says.String() != want {
		t.Errorf("the log says\n%swant\n%s", says.String(), want)
	}
}
