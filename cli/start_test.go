package cli

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gofrs/flock"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestImpossibleStartEndsWithOneLine(t *testing.T) {
	effort.Long(t)
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	bad := filepath.Join(t.TempDir(), "bad.yaml")
	if err := os.WriteFile(bad, []byte("version: 1\nbuckets:\n  a: {limit: 1.5, window: 1s}\n  b: {limit: 1, window: 1}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	taken := filepath.Join(t.TempDir(), "taken")
	lock := flock.New(taken + ".lock")
	if locked, err := lock.TryLock(); err != nil || !locked {
		t.Fatal(locked, err)
	}
	defer lock.Close()
	good, tokens := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "tokens")
	for name, text := range map[string]string{good: node.NewSecret(), tokens: "admin a-token-for-a-test\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	current, expired := nodetest.NewCredentials(t), nodetest.NewCredentials(t)
	expired.Certify(expired.CA, "weir:weir", -time.Minute)
	ports := func(more ...string) []string {
		return append([]string{"--http", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--rpc", "127.0.0.1:0"}, more...)
	}
	refuses := func(name string, args []string, says string) {
		t.Helper()
		status, stdout, stderr := command(args...)
		if status != 2 || stdout != "" {
			t.Errorf("%s: exits with %d and prints %q, want 2 and nothing", name, status, stdout)
		}
		lines := strings.Split(strings.TrimSuffix(stderr, "\n"), "\n")
		last := lines[len(lines)-1]
		if !strings.HasPrefix(last, "weir: ") || !strings.Contains(last, says) {
			t.Errorf("%s: the error is %q, want %q in it", name, last, says)
		}
		for _, line := range lines[:len(lines)-1] {
			if !strings.Contains(line, "level=WARN") && !strings.Contains(line, "msg=starting") {
				t.Errorf("%s: more than one line: %q", name, line)
			}
		}
	}
	for _, c := range []struct {
		name string
		args []string
		says string
	}{
		{"unknown flag", []string{"--nope"}, "--nope"},
		{"unknown command", []string{"start"}, `unknown command "start"; commands: serve, proxy, status, `},
		{"bad duration", []string{"--join-timeout", "soon"}, `--join-timeout: "soon" is not a duration; write for example 500ms, 10s or 1m`},
		{"negative duration", []string{"--join-timeout=-1s"}, "--join-timeout"},
		{"no member", []string{"--expect", "0"}, "--expect: 0 is below 1, and this node counts itself"},
		{"bad zone", []string{"--availability-zone", "$(ZONE)"}, `--availability-zone: "$(ZONE)" is not a zone; write up to 63 letters, digits, "-", "_" and ".", such as eu-west-1a`},
		{"bad level", []string{"--log-level", "loud"}, `--log-level: "loud" is none of debug, info, warn, error`},
		{"bad format", []string{"--log-format", "xml"}, "--log-format"},
		{"no port", []string{"--http", "127.0.0.1"}, `--http: "127.0.0.1" is not HOST:PORT, such as 127.0.0.1:8080`},
		{"port beyond all", []string{"--http", "127.0.0.1:70000"}, `--http: "127.0.0.1:70000": the port must be a number from 0 to 65535`},
		{"busy port", ports("--http", busy.Addr().String()), "--http: " + busy.Addr().String() + " is in use by another process"},
		{"busy gossip port", ports("--gossip", busy.Addr().String()), "--gossip: " + busy.Addr().String() + " is in use by another process"},
		{"foreign address", ports("--http", "192.0.2.1:0", "--insecure"), "--http: 192.0.2.1:0 is not an address of this machine"},
		{"foreign gossip address", ports("--gossip", "192.0.2.1:0", "--insecure"), "--gossip: 192.0.2.1:0 is not an address of this machine"},
		{"unspecified without advertise", []string{"--http", "0.0.0.0:0"}, "a single node may use --advertise localhost"},
		{"gossip beyond loopback", []string{"--gossip", "192.0.2.1:7946"}, "--gossip"},
		{
			"API beyond loopback", ports("--http", "192.0.2.1:0", "--secret-file", good),
			"--http: other machines can reach 192.0.2.1:0; protect it with --tokens-file, or allow that with --insecure",
		},
		{
			"Envoy beyond loopback", ports("--envoy", "192.0.2.1:0", "--envoy-config", "limits"),
			"--envoy: other machines can reach 192.0.2.1:0; protect it with --tokens-file, or allow that with --envoy-no-token",
		},
		{
			"forward auth without a policy", ports("--forward-auth"),
			"--forward-auth: name your limits with --policy; weir policy init prints an example, and weir policy show the built-in limits",
		},
		{"rpc beyond loopback", []string{"--advertise", "192.0.2.1", "--rpc", "0.0.0.0:0"}, "--insecure"},
		{"admin beyond loopback", []string{"--advertise", "192.0.2.1", "--admin", ":0"}, "--admin"},
		{"admin beyond loopback with a secret only", []string{"--advertise", "192.0.2.1", "--admin", ":0", "--secret-file", good}, "--tokens-file"},
		{"gossip beyond loopback with tokens only", []string{"--gossip", "192.0.2.1:7946", "--tokens-file", tokens}, "--secret-file"},
		{"no secret file", ports("--secret-file", "no-such-file"), "--secret-file"},
		{"no secret", ports("--secret-file", tokens), "--secret-file " + tokens + ": line 1: write hash-key: or key: and a key"},
		{"no tokens", ports("--tokens-file", good), "--tokens-file " + good + ": line 2: the role must be decide, metrics, overrides, support or admin"},
		{"certificate without key", ports("--tls-cert", good), "--tls-key"},
		{"authorities without certificate", ports("--tls-ca", good), "--tls-ca"},
		{"no certificate", ports("--tls-cert", good, "--tls-key", good), "--tls-cert"},
		{"key of another certificate", ports("--tls-cert", current.Path("cert"), "--tls-key", expired.Path("cert")), "--tls-key " + expired.Path("cert") + ": tls: private key does not match public key"},
		{"expired certificate", ports("--tls-cert", expired.Path("cert"), "--tls-key", expired.Path("cert")), "--tls-cert " + expired.Path("cert") + ": expired at 20"},
		{"a host with a port", ports("--admin-host", "a:1"), "--admin-host"},
		{"no policy file", ports("--policy", "no-such-file.yaml"), "no-such-file.yaml"},
		{"bad policy", ports("--policy", bad), bad + ":3"},
		{"long label", ports("--cluster", strings.Repeat("x", 300)), "--cluster"},
		{"long name", ports("--name", strings.Repeat("x", 300)), "--name"},
		{"unprintable name", ports("--name", "a\nb"), "--name"},
		{"seed with a bad port", ports("--join", "127.0.0.1:abc"), `--join: "127.0.0.1:abc": the port must be a number from 1 to 65535`},
		{"seed with a port beyond all", ports("--join", "127.0.0.1:99999"), "--join"},
		{"unspecified advertise", ports("--advertise", "0.0.0.0"), "--advertise"},
		{"bad network", ports("--advertise", "10.0.0.0/33"), `--advertise: "10.0.0.0/33" is neither a host nor a network, such as 10.0.0.0/8`},
		{"foreign network", ports("--advertise", "203.0.113.0/24"), "--advertise: this machine has no address in 203.0.113.0/24, only ["},
		{"advertise with a port", ports("--advertise", "10.0.0.1:7946"), "--advertise"},
		{"zone", []string{"--gossip", "[::1%lo]:0"}, "--gossip"},
		{"drain delay beyond the timeout", []string{"--drain-delay", "30s"}, "--drain-timeout"},
		{"snapshot in no directory", ports("--snapshot", filepath.Join(bad, "weir")), "--snapshot"},
		{"directory as snapshot", ports("--snapshot", filepath.Dir(taken)), "--snapshot: " + filepath.Dir(taken) + " is a directory; name a file in it"},
		{"snapshot of another node", ports("--snapshot", taken), "--snapshot: " + taken + " is in use"},
		{"bad seed", ports("--join", "nowhere"), `--join: "nowhere" is neither host:port nor dns+name:port`},
	} {
		refuses(c.name, c.args, c.says)
	}
	t.Setenv("WEIR_FORWARD_TIMEOUT", "x")
	refuses("bad duration in the environment", nil, `--forward-timeout: "x" is not a duration; write for example 500ms, 10s or 1m (from envar WEIR_FORWARD_TIMEOUT="x")`)
}

// The environment also enables traces, and names the socket of systemd. A later signal ends the process
// while it drains.
func TestProcessFollowsEnvironmentAndSignals(t *testing.T) {
	t.Parallel()
	l := nodetest.NewLoopback(t)
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: fmt.Sprintf("@weir-%d", os.Getpid()), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	var batches atomic.Int64
	collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { batches.Add(1) }))
	defer collector.Close()
	d := nodetest.Run(t, []string{
		"WEIR_NAME=lone", "WEIR_HTTP=" + l.At(1, 8080), "WEIR_ADMIN=" + l.At(1, 8081),
		"WEIR_GOSSIP=" + l.At(1, 7946), "WEIR_RPC=" + l.At(1, 7947), "WEIR_DRAIN_DELAY=1h", "WEIR_DRAIN_TIMEOUT=2h",
		"OTEL_EXPORTER_OTLP_ENDPOINT=" + collector.URL, "OTEL_BSP_SCHEDULE_DELAY=1", "OTEL_TRACES_SAMPLER=dice", "NOTIFY_SOCKET=" + systemd.LocalAddr().String(),
	})
	d.AwaitReady()
	if !strings.HasPrefix(d.Stdout.String(), "weir lone ready http="+l.At(1, 8080)) {
		t.Errorf("prints %q", d.Stdout)
	}
	signal := func(s os.Signal) {
		t.Helper()
		if err := d.Cmd.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	statusOf := func(path string) int {
		status, _ := nodetest.Get(t, "http://"+l.At(1, 8080)+path)
		return status
	}
	signal(syscall.SIGHUP)
	nodetest.Eventually(t, "the node reports the reload", func() bool { return strings.Contains(d.Stderr.String(), "msg=reloaded") })
	if status := statusOf("/readyz"); status != http.StatusOK {
		t.Errorf("after SIGHUP: HTTP %d", status)
	}
	nodetest.NewClient(t, l.At(1, 8080)).Decide(`{"route":"GET /dl/*","caller":{"ip":"192.0.2.1"}}`)
	nodetest.Eventually(t, "traces come", func() bool { return batches.Load() > 0 })
	if says := d.Stderr.String(); !strings.Contains(says, `level=WARN msg=traces error="unsupported sampler"`) {
		t.Errorf("no warning about the sampler: %s", says)
	}
	signal(syscall.SIGTERM)
	nodetest.Eventually(t, "it is unready", func() bool { return statusOf("/readyz") == http.StatusServiceUnavailable })
	if status := statusOf("/healthz"); status != http.StatusOK {
		t.Errorf("healthz while draining: HTTP %d", status)
	}
	nodetest.Eventually(t, "a later signal ends it", func() bool { return d.Cmd.Process.Signal(syscall.SIGINT) != nil })
	if status := d.Wait(); status != exitFailed {
		t.Errorf("exits with %d, want 1", status)
	}
	if says := d.Stderr.String(); !strings.HasSuffix(says, "\nweir: a second signal ended the node before it had handed over its counts; their replicas take over, without the units admitted in the last moment\n") {
		t.Errorf("says %s", says)
	}
	for _, want := range []string{"STATUS=joining the cluster", "READY=1\nSTATUS=ready for traffic", "STOPPING=1\nSTATUS=handing over to the other nodes"} {
		message := make([]byte, 100)
		n, err := systemd.Read(message)
		if err != nil {
			t.Fatal(err)
		}
		same(t, "message to systemd", string(message[:n]), want)
	}
}

func TestNodeStartsWithoutTracesIfTheyAreMisconfigured(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:1")
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")
	_, log := open(t, func(c *daemon.Config) { c.HTTP, c.Admin, c.Gossip, c.RPC = "", "", "", "" })
	if says := log.String(); !strings.Contains(says, `level=WARN msg="no traces are sent" error="OTEL_EXPORTER_OTLP_PROTOCOL: `) {
		t.Errorf("says %s", says)
	}
}

func TestPolicyCommandsCheckAndShow(t *testing.T) {
	dir := t.TempDir()
	good, bad := filepath.Join(dir, "good.yaml"), filepath.Join(dir, "bad.yaml")
	const text = "version: 1\nbuckets:\n  a: {limit: 1, window: 1s}\nroutes:\n  GET /a: [a]\n"
	if err := os.WriteFile(good, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(bad, []byte(strings.Replace(text, "[a]", "[b]", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	check := func(status int, stdout, stderr string, args ...string) {
		t.Helper()
		gotStatus, gotOut, gotErr := command(args...)
		if gotStatus != status || !strings.Contains(gotOut, stdout) || !strings.Contains(gotErr, stderr) {
			t.Errorf("%v: exits with %d, prints %.200q, says %.200q; want %d, %q and %q", args, gotStatus, gotOut, gotErr, status, stdout, stderr)
		}
	}
	check(exitOK, good+": good: buckets 1, routes 1, hash ", "", "policy", "check", good)
	check(exitUsage, "", bad+":5: ", "policy", "check", bad)
	check(exitUsage, "", "missing.yaml", "policy", "check", filepath.Join(dir, "missing.yaml"))
	check(exitOK, text, "", "policy", "show", "--policy", good)
	check(exitOK, `"guild:emojis:list::guild_id"`, "", "policy", "show")
	check(exitOK, "weir ", "", "version")
	check(exitOK, "--join-timeout", "", "serve", "--help")
}
