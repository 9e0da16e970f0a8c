package nodes

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/apitest"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const forgot = `{"route":"POST /auth/forgot","caller":{"ip":"192.0.2.1"}}`

// memberAt configures a node that listens at its own address of l.
func memberAt(l nodetest.Loopback, number int, name string, c *daemon.Config) {
	c.Name, c.HTTP, c.Admin = name, l.At(number, 8080), l.At(number, 8081)
	c.Gossip, c.RPC = l.At(number, 7946), l.At(number, 7947)
	c.Cluster, c.JoinTimeout = "test", 100*time.Millisecond
}

// A node cannot reach the two others because of a mistake in its configuration. It has to say so
// itself. The others can know only that a seed of theirs has another secret.
func TestNodeThatReachesNoOtherSaysSo(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	l, dir := nodetest.NewLoopback(t), t.TempDir()
	secret := func(name string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(node.NewSecret()), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	shared := secret("shared")
	c := nodetest.Start(t, 0, nodetest.DefaultPolicy(t), nil)
	for number, name := range map[int]string{1: "weir-1", 2: "weir-2"} {
		c.Add(func(config *daemon.Config) {
			memberAt(l, number, name, config)
			config.Credentials.Secret, config.Join = shared, []string{l.At(1, 7946), l.At(2, 7946), l.At(3, 7946)}
		})
	}
	seed := l.At(1, 7946)
	for name, fault := range map[string]struct {
		number       int
		join, secret string
		why, other   string
	}{
		"closed port":  {4, l.At(1, 1), shared, l.At(1, 1) + ": connection refused", ""},
		"HTTP port":    {6, l.At(1, 8080), shared, l.At(1, 8080) + ": it has another secret, or that is not its --gossip port", ""},
		"unknown name": {5, "weir.invalid:7946", shared, "weir.invalid:7946: the name does not resolve", ""},
		"other secret": {3, seed, secret("other"), seed + ": it has another secret", "other_secret: " + l.At(3, 7946) +
			" has another secret than weir-1, so it cannot join, and limits may be too high. Give all nodes the same --secret-file"},
	} {
		var log apitest.Log
		config := daemon.Config{}
		memberAt(l, fault.number, "weir-3", &config)
		config.Policy, config.Credentials.Secret, config.Join = nodetest.DefaultPolicy(t), fault.secret, []string{fault.join}
		config.Log = slog.New(slog.NewTextHandler(&log, nil))
		lone, err := daemon.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		text := " sees no other member and counts alone, so limits may be too high. " + fault.why + ". Check --join, --secret-file and port 7946"
		nodetest.Eventually(t, name+": the node lists its fault", func() bool { return faultsAt(t, config.Admin) == "alone: weir-3"+text })
		nodetest.Eventually(t, name+": the others say what they know", func() bool { return faultsAt(t, l.At(1, 8081)) == fault.other })

		for address, degraded := range map[string]string{config.HTTP: `"degraded":true`, l.At(1, 8080): `"degraded":false`} {
			status, ready := nodetest.Get(t, "http://"+address+"/readyz")
			same(t, name+": readyz", http.StatusText(status)+" "+ready, "OK ready\n")
			_, decided := nodetest.ReadAnswer(c.HTTP.Post("http://"+address+"/v1/decide", "application/json", strings.NewReader(forgot)))
			if !strings.Contains(decided, degraded) {
				t.Errorf("%s: %s answers %s, want %s", name, address, decided, degraded)
			}
		}
		_, metrics := nodetest.Get(t, "http://"+config.Admin+"/metrics")
		for _, line := range []string{`weir_fault{kind="alone"} 1`, `weir_degraded_total{reason="alone"} 1`} {
			if !strings.Contains(metrics, "\n"+line+"\n") {
				t.Errorf("%s: the metrics lack %s", name, line)
			}
		}
		if n := strings.Count(log.String(), text+`" fault=alone`+"\n"); n != 1 {
			t.Errorf("%s: the log has the fault %d times:\n%s", name, n, log.String())
		}
		if err := lone.Kill(); err != nil {
			t.Error(err)
		}
	}
}

// With --expect 2 a node decides nothing before it has seen another one, and shows what it waits
// for. Later it stays ready, also alone.
func TestNodeWaitsUntilItSeesExpectedMembers(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	l := nodetest.NewLoopback(t)
	type opened struct {
		node *node.Node
		err  error
	}
	open := func(ctx context.Context, number int, name string) <-chan opened {
		done := make(chan opened, 1)
		config := daemon.Config{}
		memberAt(l, number, name, &config)
		config.Policy, config.Expect, config.Join = nodetest.DefaultPolicy(t), 2, []string{l.At(1, 7946), l.At(2, 7946)}
		go func() {
			n, err := daemon.Open(ctx, config)
			done <- opened{n, err}
		}()
		return done
	}
	readyz := func() string {
		_, body := nodetest.Get(t, "http://"+l.At(1, 8080)+"/readyz")
		return body
	}
	waits := func() bool {
		const detail = `"status":503,"detail":"sees 1 of 2 expected members; start the others, or lower --expect"`
		fault := "alone: weir-1 sees 1 of 2 expected members, so it does not decide yet. Start the others, or lower --expect. " +
			l.At(2, 7946) + ": connection refused. Check --join, --secret-file and port 7946"
		return strings.Contains(readyz(), detail) && faultsAt(t, l.At(1, 8081)) == fault
	}

	stopping, stop := context.WithCancel(t.Context())
	first := open(stopping, 1, "weir-1")
	nodetest.Eventually(t, "it waits", waits)
	stop()
	if o := <-first; !errors.Is(o.err, context.Canceled) {
		t.Errorf("stopped while it waited: %v", o.err)
	}

	first = open(t.Context(), 1, "weir-1")
	nodetest.Eventually(t, "it waits again", waits)
	status, answer := nodetest.ReadAnswer(http.Post("http://"+l.At(1, 8080)+"/v1/decide", "application/json", strings.NewReader(forgot)))
	if status != http.StatusServiceUnavailable {
		t.Errorf("it decides: HTTP %d %s", status, answer)
	}
	if len(first) > 0 {
		t.Error("Open returns while the node waits")
	}
	second := open(t.Context(), 2, "weir-2")
	var nodes []*node.Node
	for _, done := range []<-chan opened{first, second} {
		o := <-done
		if o.err != nil {
			t.Fatal(o.err)
		}
		nodes = append(nodes, o.node)
	}
	same(t, "with two", readyz(), "ready\n")
	nodetest.Eventually(t, "both hold partitions", func() bool {
		first, second := nodes[0].Cluster().Replication().Held, nodes[1].Cluster().Replication().Held
		return first+second == 1021 && min(first, second) > 400
	})
	if err := nodes[1].Kill(); err != nil {
		t.Error(err)
	}
	nodetest.Eventually(t, "the survivor is alone", func() bool {
		f := faultsAt(t, l.At(1, 8081))
		return strings.Contains(f, "alone: weir-1 sees no other member") && strings.Contains(f, "failed: weir-2 ")
	})
	same(t, "the survivor", readyz(), "ready\n")

	status, answer = nodetest.ReadAnswer(http.Post("http://"+l.At(1, 8081)+"/v1/forget", "application/json", strings.NewReader(`{"member":"weir-2"}`)))
	same(t, "forget", http.StatusText(status)+" "+answer, "OK "+`{"member":"weir-2","unreached":0}`+"\n")
	nodetest.Eventually(t, "it has no backups, so counts are lost", func() bool {
		return nodes[0].Cluster().Replication().Held == 1021 && strings.Contains(faultsAt(t, l.At(1, 8081)), "lost: weir-1 reports")
	})
	postFields(t, l.At(1, 8081), "dismiss", "")
	nodetest.Eventually(t, "too few are left", func() bool {
		return faultsAt(t, l.At(1, 8081)) == "absent: weir-1 sees 1 of 2 expected members, so it would not decide after a restart. Start the others, or lower --expect"
	})
	back := <-open(t.Context(), 2, "weir-2")
	if back.err != nil {
		t.Fatal(back.err)
	}
	nodetest.Eventually(t, "nothing is wrong", func() bool { return faultsAt(t, l.At(1, 8081)) == "" })
	if err := errors.Join(nodes[0].Kill(), back.node.Kill()); err != nil {
		t.Error(err)
	}
}
