package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// logged is the log of a node in virtual time. Its lines begin with the time since the start.
type logged struct {
	*slog.Logger
	t     *testing.T
	began time.Time
	out   bytes.Buffer
}

func logging(t *testing.T, test func(*testing.T, *logged)) {
	synctest.Test(t, func(t *testing.T) {
		l := &logged{t: t, began: time.Now()}
		l.Logger = throttled(slog.New(slog.NewTextHandler(&l.out, nil)))
		test(t, l)
	})
}

// lines returns the lines since the last call.
func (l *logged) lines() []string {
	l.t.Helper()
	var lines []string
	for line := range strings.Lines(l.out.String()) {
		stamp, rest, _ := strings.Cut(line, " ")
		at, err := time.Parse(time.RFC3339, strings.TrimPrefix(stamp, "time="))
		if err != nil {
			l.t.Error(err)
		}
		lines = append(lines, fmt.Sprintf("%v %s", at.Sub(l.began), strings.TrimSuffix(rest, "\n")))
	}
	l.out.Reset()
	return lines
}

func (l *logged) want(lines ...string) {
	l.t.Helper()
	same(l.t, "log", strings.Join(l.lines(), "\n"), strings.Join(lines, "\n"))
}

// strangers logs one warning about each of many hosts.
func (l *logged) strangers(message string, from, to int) {
	for i := from; i < to; i++ {
		l.Warn(message, "peer", fmt.Sprintf("10.0.%d.%d:%d", i/256, i%256, 1024+i))
	}
}

// Lines at level info that name no peer are never left out: members cause few, and the last one must
// be true.
func TestWarningsAreLoggedOnceAMinuteForEachHost(t *testing.T) {
	logging(t, func(t *testing.T, l *logged) {
		all := func() {
			for _, peer := range []string{"10.0.0.1:1024", "10.0.0.1:1025", "10.0.0.2:1024", "[::1]:1024", "[::1]:1025", "::1", "n1", "n1"} {
				l.Warn("no hello", "peer", peer, "error", "EOF")
			}
			l.Error("bad frame", "peer", "10.0.0.1:1026")
			l.Error("bad frame", "peer", "10.0.0.1:1027")
			l.Warn("alone", "address", "a:1")
			l.Warn("alone", "address", "a:2")
			l.Info("alone")
			l.Info("alone")
			l.Info("another run", "peer", "10.0.0.3:1024")
			l.Info("another run", "peer", "10.0.0.3:1025")
			for _, node := range []string{"n1", "n2", "n1"} {
				l.Warn("failed", "node", node)
				l.Info("active", "node", node)
			}
			l.Debug("alone")
		}
		all()
		l.want(
			`0s level=WARN msg="no hello" peer=10.0.0.1:1024 error=EOF`,
			`0s level=WARN msg="no hello" peer=10.0.0.2:1024 error=EOF`,
			`0s level=WARN msg="no hello" peer=[::1]:1024 error=EOF`,
			`0s level=WARN msg="no hello" peer=n1 error=EOF`,
			`0s level=ERROR msg="bad frame" peer=10.0.0.1:1026`,
			"0s level=WARN msg=alone address=a:1",
			"0s level=INFO msg=alone",
			"0s level=INFO msg=alone",
			`0s level=INFO msg="another run" peer=10.0.0.3:1024`,
			"0s level=WARN msg=failed node=n1",
			"0s level=INFO msg=active node=n1",
			"0s level=WARN msg=failed node=n2",
			"0s level=INFO msg=active node=n2",
			"0s level=INFO msg=active node=n1",
		)
		time.Sleep(time.Minute - time.Millisecond)
		all()
		l.want(
			"59.999s level=INFO msg=alone", "59.999s level=INFO msg=alone",
			"59.999s level=INFO msg=active node=n1", "59.999s level=INFO msg=active node=n2", "59.999s level=INFO msg=active node=n1",
		)
		time.Sleep(time.Millisecond)
		all()
		l.want(
			`1m0s level=WARN msg="no hello" peer=10.0.0.1:1024 error=EOF left_out=3`,
			`1m0s level=WARN msg="no hello" peer=10.0.0.2:1024 error=EOF left_out=1`,
			`1m0s level=WARN msg="no hello" peer=[::1]:1024 error=EOF left_out=5`,
			`1m0s level=WARN msg="no hello" peer=n1 error=EOF left_out=3`,
			`1m0s level=ERROR msg="bad frame" peer=10.0.0.1:1026 left_out=3`,
			"1m0s level=WARN msg=alone address=a:1 left_out=3",
			"1m0s level=INFO msg=alone",
			"1m0s level=INFO msg=alone",
			`1m0s level=INFO msg="another run" peer=10.0.0.3:1024 left_out=3`,
			"1m0s level=WARN msg=failed node=n1 left_out=3",
			"1m0s level=INFO msg=active node=n1",
			"1m0s level=WARN msg=failed node=n2 left_out=1",
			"1m0s level=INFO msg=active node=n2",
			"1m0s level=INFO msg=active node=n1",
		)
		time.Sleep(2 * time.Minute)
		l.Warn("no hello", "peer", "10.0.0.2:1")
		l.Warn("no hello", "peer", "10.0.0.1:1")
		l.want(
			`3m0s level=WARN msg="no hello" peer=10.0.0.2:1`,
			`3m0s level=WARN msg="no hello" peer=10.0.0.1:1 left_out=1`,
		)
	})
}

// However many hosts there are, the log and the memory for it are bounded. Hosts beyond the bound
// share one line for each message.
func TestFloodOfHostsIsBounded(t *testing.T) {
	logging(t, func(t *testing.T, l *logged) {
		flood := func(from int, first, shared string) {
			t.Helper()
			l.strangers("no hello", from, from+1000)
			lines := l.lines()
			if len(lines) != maxLineKeys+1 {
				t.Fatalf("%d lines, want %d", len(lines), maxLineKeys+1)
			}
			same(t, "first", lines[0], first)
			same(t, "shared", lines[maxLineKeys], shared)
		}
		flood(0, `0s level=WARN msg="no hello" peer=10.0.0.0:1024`, `0s level=WARN msg="no hello" peer=10.0.1.0:1280`)
		l.strangers("bad frame", 0, 1000)
		l.Warn("alone")
		l.want(`0s level=WARN msg="bad frame" peer=10.0.0.0:1024`, "0s level=WARN msg=alone")
		same(t, "remembered", fmt.Sprint(len(l.Handler().(*throttle).counts.lines)), fmt.Sprint(maxLineKeys+3))

		time.Sleep(time.Minute)
		flood(3000, `1m0s level=WARN msg="no hello" peer=10.0.11.184:4024`, `1m0s level=WARN msg="no hello" peer=10.0.12.184:4280 left_out=743`)
		l.strangers("bad frame", 0, 1)
		l.want(`1m0s level=WARN msg="bad frame" peer=10.0.0.0:1024 left_out=999`)
	})
}

func TestDerivedLoggersAreThrottledTogether(t *testing.T) {
	logging(t, func(t *testing.T, l *logged) {
		peer := l.With("peer", "10.0.0.1:1024")
		l.Warn("no hello", "peer", "10.0.0.1:1")
		peer.Warn("no hello")
		peer.With("a", 1).WithGroup("g").Warn("no hello", "b", 2)
		peer.Warn("no hello", "peer", "10.0.0.2:1") // names another host
		l.want(
			`0s level=WARN msg="no hello" peer=10.0.0.1:1`,
			`0s level=WARN msg="no hello" peer=10.0.0.1:1024 peer=10.0.0.2:1`,
		)
		time.Sleep(time.Minute)
		peer.With("a", 1).WithGroup("g").Warn("no hello", "b", 2)
		l.want(`1m0s level=WARN msg="no hello" peer=10.0.0.1:1024 a=1 g.b=2 g.left_out=2`)
	})
}

func TestConcurrentLinesAreLoggedOnce(t *testing.T) {
	logging(t, func(t *testing.T, l *logged) {
		var loggers sync.WaitGroup
		for range 8 {
			loggers.Go(func() { l.strangers("no hello", 0, 1); l.strangers("no hello", 0, 1) })
		}
		loggers.Wait()
		l.want(`0s level=WARN msg="no hello" peer=10.0.0.0:1024`)
		time.Sleep(time.Minute)
		l.strangers("no hello", 0, 1)
		l.want(`1m0s level=WARN msg="no hello" peer=10.0.0.0:1024 left_out=15`)
	})
}
