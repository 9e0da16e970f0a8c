package nodes

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/apitest"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// Gossip does not use TLS, so such a node joins. If it became active, it would open all partitions anew.
func TestOnlyNodeWithTLSDoesNotDecide(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	l, files := nodetest.NewLoopback(t), nodetest.NewCredentials(t)
	protected := node.CredentialFiles{Secret: files.Path("secret")}
	c := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), nil, func(config *daemon.Config) {
		memberAt(l, 1, "plain", config)
		config.Cluster = "weir"
		config.Credentials = protected
	})

	var log apitest.Log
	var config daemon.Config
	memberAt(l, 2, "secure", &config)
	config.Cluster = "weir"
	config.Policy = nodetest.DefaultPolicy(t)
	config.Join = []string{l.At(1, 7946)}
	config.Log = slog.New(slog.NewTextHandler(&log, nil))
	config.Credentials = protected
	config.Credentials.Certificate = files.Path("cert")
	config.Credentials.Key = files.Path("cert")
	config.Credentials.CA = files.Path("ca")
	ctx, stop := context.WithCancel(t.Context())
	var starting sync.WaitGroup
	defer starting.Wait()
	defer stop()
	starting.Go(func() {
		if n, err := daemon.Open(ctx, config); err == nil {
			t.Error("the node has started", n.Kill())
		}
	})

	nodetest.Eventually(t, "the node logs the cause", func() bool {
		return strings.Contains(log.String(), "finds other members but can call none, so it does not decide yet")
	})
	nodetest.Eventually(t, "the other node names the cause", func() bool {
		_, body := nodetest.Get(t, "http://"+c.Nodes[0].Self().Admin+"/v1/cluster")
		return strings.Contains(body, "cannot be called by plain: ") && strings.Contains(body, "use TLS on all nodes or on none")
	})
	status, _ := nodetest.ReadAnswer(files.Client(files.CA).Get("https://" + config.HTTP + "/readyz"))
	same(t, "readyz", status, http.StatusServiceUnavailable)
}

func TestNodeThatIsStoppedWhileItStartsHasLeft(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for reason, want := range map[error]string{
		context.Canceled:         `level=INFO msg="a node has left" node=late`,
		context.DeadlineExceeded: `level=WARN msg="a node that was starting does not answer; look at the load of its machine, and at its log" node=late`,
	} {
		t.Run(reason.Error(), func(t *testing.T) {
			t.Parallel()
			var log apitest.Log
			first := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), nil, func(config *daemon.Config) {
				config.Cluster = t.Name()
				config.Log = slog.New(slog.NewTextHandler(&log, nil))
			}).Nodes[0]

			ctx, stop := context.WithCancel(t.Context())
			var starting sync.WaitGroup
			defer starting.Wait()
			defer stop()
			starting.Go(func() {
				config := node.Config{Name: "late", Cluster: t.Name(), Policy: nodetest.DefaultPolicy(t), Join: []string{first.Self().Gossip}, Expect: 9}
				if _, err := node.Open(endsWith{ctx, reason}, config); !errors.Is(err, reason) {
					t.Errorf("Open returns %v", err)
				}
			})
			nodetest.Eventually(t, "the node answers the first one", func() bool { return len(first.Cluster().StatusOfAll(ctx)) == 2 })
			stop()
			nodetest.Eventually(t, "the first node logs the end", func() bool {
				return strings.Contains(log.String(), "a node has left") || strings.Contains(log.String(), "a node that was starting")
			})
			if !strings.Contains(log.String(), want) {
				t.Errorf("the log lacks %s:\n%s", want, log.String())
			}
		})
	}
}

// endsWith is a context that ends with a chosen error.
type endsWith struct {
	context.Context
	reason error
}

func (c endsWith) Err() error {
	if c.Context.Err() == nil {
		return nil
	}
	return c.reason
}
