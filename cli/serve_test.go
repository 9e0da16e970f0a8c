package cli

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/ring"
	"weir/tests/kit/nodetest"
)

func TestReadyLineFollowsLogFormat(t *testing.T) {
	self := ring.Member{Name: "one", HTTP: "a:1", Admin: "a:2", Gossip: "a:3", RPC: "a:4"}
	for format, want := range map[string]string{
		"text": "weir one ready http=a:1 admin=a:2 gossip=a:3 rpc=a:4\n",
		"json": `"level":"INFO","msg":"ready","name":"one","http":"a:1","admin":"a:2","gossip":"a:3","rpc":"a:4"}` + "\n",
	} {
		var out strings.Builder
		printReady(&out, format, self, "")
		if got := out.String(); !strings.HasSuffix(got, want) || strings.Count(got, "\n") != 1 {
			t.Errorf("--log-format %s: %s", format, got)
		}
	}
}

// The first log line names what starts. Warnings about the settings follow.
func TestFirstLogLinesDescribeTheNode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "policy.yaml")
	const policy = "version: 1\nbuckets: {a: {limit: 1, window: 1s}}\n"
	if err := os.WriteFile(path, []byte(policy), 0o600); err != nil {
		t.Fatal(err)
	}
	own, builtIn, version := nodetest.ParsePolicy(t, policy).Hash(), nodetest.DefaultPolicy(t).Hash(), versionText()
	for _, c := range []struct {
		args []string
		want []string
	}{
		{nil, []string{"level=INFO msg=starting version=" + version + " policy=built-in hash=" + builtIn + " seeds=none on=" + noFeatures}},
		{
			[]string{"--join", "a:1,b:2", "--policy", path, "--secret-file", "s", "--tokens-file", "t", "--tls-cert", "c", "--tls-key", "k", "--tls-ca", "a", "--snapshot", "s", "--forward-auth", "--replicas", "0"},
			[]string{"level=INFO msg=starting version=" + version + " policy=" + path + " hash=" + own + " seeds=a:1,b:2" +
				` on="TLS, TLS between nodes, secret, tokens, snapshot, forward-auth" replicas=0`},
		},
		{
			[]string{"--http", "192.0.2.1:8080", "--rpc", "192.0.2.1:7947", "--insecure"},
			[]string{
				"level=INFO msg=starting version=" + version + " policy=built-in hash=" + builtIn + " seeds=none on=" + noFeatures,
				`level=WARN msg="the built-in policy has the limits of a chat API; write your own and name it with --policy"`,
				`level=WARN msg="other machines can reach unprotected ports, as --insecure allows" addresses="--http 192.0.2.1:8080, --rpc 192.0.2.1:7947"`,
			},
		},
	} {
		_, line, err := parseFlags(append([]string{"serve"}, c.args...), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		if _, err := line.Serve.config(&log); err != nil {
			t.Fatal(err)
		}
		var got []string
		for entry := range strings.Lines(log.String()) {
			_, text, _ := strings.Cut(strings.TrimSuffix(entry, "\n"), " ") // without the time
			got = append(got, text)
		}
		same(t, strings.Join(c.args, " "), strings.Join(got, "\n"), strings.Join(c.want, "\n"))
	}
}

func TestNodeWithoutPolicySaysHowToWriteOne(t *testing.T) {
	t.Parallel()
	const advice = `level=INFO msg="without --policy, this node runs the built-in limits of a chat API; ` +
		`to start your own: weir policy init > limits.yaml && weir --policy limits.yaml"`
	node := nodetest.Run(t, nil, nodetest.NewLoopback(t).Flags(1)...)
	nodetest.Eventually(t, "the node gives advice", func() bool { return strings.Contains(node.Stderr.String(), advice) })

	var log strings.Builder
	for _, flags := range []serveFlags{{Policy: "limits.yaml"}, {EnvoyConfig: "limits"}} {
		flags.logAdvice(slog.New(slog.NewTextHandler(&log, nil)))
	}
	same(t, "advice for nodes with limits of their own", log.String(), "")
}

const noFeatures = `"no optional features, such as TLS or snapshots"`
