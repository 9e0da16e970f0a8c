package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

func TestReplayCommand(t *testing.T) {
	t.Parallel()
	const sample = "../examples/access.log"
	withGlobal := writeLimits(t, starterWithGlobal())
	for _, tt := range []struct {
		args   string
		status int
		says   string
	}{
		{"--policy starter.yaml", exitOK, nodetest.Block(t, "../docs/replay.md", "report")},
		{"", exitOK, "refused   ········▂█▅···············▅······  peak 13/15s at Mar  2 09:03:15\n"},
		{"", exitOK, "  118  GET /orders/:id\n   28  GET /search\n"},
		{"--json", exitOK, `{"requests":313,"refused":32,"skipped":0,`},
		{"--ignore-accounts", exitOK, "8  192.0.2.8\n"},
		{"--compare " + withGlobal, exitOK, "Newly refused: 0 requests"},
		{"--max-refused 10.23%", exitOK, "(10.2%)"},
		{"--max-refused 10.22%", exitFailed, "32 of 313 requests are refused"},
		{"--max-refused 0", exitFailed, "32 of 313 requests are refused"},
		{"--max-refused 0.1", exitUsage, "write for example 0.1%"},
		{"--max-refused=", exitUsage, "--max-refused"},
		{"--param-field org", exitUsage, "write NAME=FIELD"},
		{"--path /orders,/search --exclude-path /orders/*", exitOK, "Left out by path or host: 285 requests"},
		{"--path /none", exitUsage, "leave out all 313 requests"},
		{"--exclude-path .css", exitUsage, "such as /api or '*.css'"},
		{"--host example.org", exitUsage, "line 1: no host, which --host needs"},
		{"--exclude-host example.org", exitOK, "--exclude-host has no effect"},
		{"--duration-field h=took", exitUsage, "ms=FIELD"},
		{"--max-keys 323", exitUsage, "memory for 323 keys"},
		{"--max-keys 324", exitOK, "(10.2%)"},
		{"--policy=", exitUsage, "--policy"},
		{sample, exitUsage, "given twice"},
		{"starter.yaml", exitUsage, "starter.yaml has no readable line"},
	} {
		args := tt.args
		if !strings.HasPrefix(args, "--policy") {
			args = "--policy " + withGlobal + " " + args
		}
		status, stdout, stderr := command(strings.Fields("replay " + args + " " + sample)...)
		if status != tt.status || !strings.Contains(stdout+stderr, tt.says) {
			t.Errorf("%s: status %d, want %d and %q in\n%s%s", tt.args, status, tt.status, tt.says, stdout, stderr)
		}
	}
}

func TestReplayReadsNamedFieldsFromStandardInput(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]int{"--address-field=a": exitOK, "--account-field=a": exitOK, "--address-field=typo": exitUsage} {
		p := nodetest.RunBehind(t, []string{"/bin/sh", "-c", `echo '{"t":1,"m":"GET","p":"/","a":"::1"}' | "$@"`, "sh"}, nil,
			"replay", "--policy=starter.yaml", "--time-field=t", "--method-field=m", "--path-field=p", "--max-refused=0%", flag)
		same(t, flag, fmt.Sprint(p.Wait()), fmt.Sprint(want))
	}
}

func TestReplayComparesRefusalsWithDecidedRequests(t *testing.T) {
	t.Parallel()
	const line = `{"ts":1,"n":9,"request":{"client_ip":%q,"method":"GET","uri":"/"}}` + "\n"
	dir := t.TempDir()
	for name, text := range map[string]string{
		"limits.yaml": "version: 1\nbuckets: {b: {limit: 1, window: 1m, counts: cost}}\nroutes: {'*': [b]}",
		"log":         strings.Repeat(fmt.Sprintf(line, "::1"), 55) + strings.Repeat(fmt.Sprintf(line, ""), 45),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	status, stdout, stderr := command("replay", "--policy", filepath.Join(dir, "limits.yaml"), "--cost-field=n", "--max-refused=60%", filepath.Join(dir, "log"))
	if status != exitFailed || !strings.Contains(stderr, "55 of 55 requests are refused") || !strings.Contains(stdout, "(100% of 55 decided)") {
		t.Errorf("status %d and\n%s%s", status, stdout, stderr)
	}
}

func TestReplayDoesNotPassWhatItHasNotTested(t *testing.T) {
	t.Parallel()
	line := func(day int, path string) string {
		return fmt.Sprintf(`192.0.2.1 - - [%d/Jan/2026:00:00:00 +0000] "GET %s HTTP/1.1" 200 1`+"\n", day, path)
	}
	for want, log := range map[string]string{
		"no request counted": line(10, "/health"),
		"2 of 3 lines":       line(10, "/") + "a\nb\n",
		"4 of 7 lines":       line(11, "/") + strings.Repeat(line(12, "/"), 2) + strings.Repeat(line(10, "/"), 4),
	} {
		path := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(path, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		status, _, stderr := command("replay", "--policy=starter.yaml", "--max-refused=1%", path)
		if status != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("status %d and %q, want %q", status, stderr, want)
		}
	}
}
