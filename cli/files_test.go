package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// pipeOf returns the path of a pipe with the content of a file, as a shell's <(cat FILE) does. A second read finds it empty.
func pipeOf(t *testing.T, file string) string {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	defer w.Close()
	if _, err := w.WriteString(nodetest.ReadFile(t, file)); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("/dev/fd/", r.Fd())
}

func TestCommandsReadTheirCredentialsOnce(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const free = "127.0.0.1:0"
	p := nodetest.NewCredentials(t)
	limits := writeLimits(t, "version: 1\nbuckets: {user: {limit: 1, period: month, report: true}}\nroutes: {'*': [user]}")
	flags := []string{"--policy", limits, "--in-memory", "--http", free, "--admin", free, "--gossip", free, "--rpc", free}
	n, _ := open(t, func(*daemon.Config) {}, append(flags, p.Flags(true)...)...)
	for trust, file := range map[string]string{"--ca": "ca", "--tls-cert": "cert"} {
		run := func(args string) (int, string) {
			// With two addresses, each command first asks whether the node is ready.
			access := []string{"--admin", n.Self().Admin + "," + n.Self().Admin, trust, pipeOf(t, p.Path(file))}
			access = append(access, "--token-file", pipeOf(t, p.Path("tokens")))
			status, stdout, stderr := command(append(strings.Fields(args), access...)...)
			return status, stdout + stderr
		}
		backup := filepath.Join(t.TempDir(), "backup")
		for _, args := range []string{
			"ready", "status", "decide --path / --account ann --action charge", "decide --path / --account ann --action refund",
			"override set --account ann --limit user=5", "override remove --account ann", "why --account ann", "usage",
			"policy preview " + limits, "backup " + backup, "restore " + backup,
		} {
			if status, output := run(args); status != exitOK {
				t.Fatalf("%s with %s: exit status %d: %s", args, trust, status, output)
			}
		}
		run("decide --path / --ip 192.0.2.1")
		run("decide --path / --ip 192.0.2.1")
		var top string
		nodetest.Eventually(t, "weir top lists the caller", func() bool {
			_, top = run("top")
			return strings.Contains(top, "CALLER")
		})
		if !strings.Contains(top, " (address 192.0.2.1) ") {
			t.Errorf("top with %s lacks the address:\n%s", trust, top)
		}
	}
}
