package memory

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// parent is the control group below which the processes get theirs.
var parent = os.Getenv("WEIR_TEST_CGROUP")

func TestMain(m *testing.M) {
	if parent == "" {
		fmt.Println("only scripts/memory runs the floods")
		return
	}
	nodetest.Main(m)
}

// A group is a control group with a limit of memory.
type group struct {
	t   *testing.T
	dir string
	v2  bool

	mayKill bool // the test expects that the memory can run out
}

// newGroup returns a group of so many MiB, without swap. At its end, the test logs the peak, and fails if the kernel
// has killed a process.
func newGroup(t *testing.T, mib int) *group {
	t.Helper()
	dir, err := os.MkdirTemp(parent, "weir-test-")
	must(t, err)
	t.Cleanup(func() { must(t, os.Remove(dir)) })
	_, err = os.Stat(filepath.Join(dir, "memory.max"))
	g := &group{t: t, dir: dir, v2: err == nil}
	must(t, os.WriteFile(g.file("memory.limit_in_bytes", "memory.max"), []byte(strconv.Itoa(mib<<20)), 0))
	_ = os.WriteFile(g.file("memory.swappiness", "memory.swap.max"), []byte("0"), 0) // the kernel may have no swap

	// Version 1 counts sockets apart, and only if they have a limit.
	if !g.v2 {
		_ = os.WriteFile(filepath.Join(dir, "memory.kmem.tcp.limit_in_bytes"), []byte("1024G"), 0)
	}

	var peak, peakOfSockets int
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			peak = max(peak, g.used())
			peakOfSockets = max(peakOfSockets, g.usedBySockets())
		}
	})
	t.Cleanup(func() {
		sampling.Wait()
		t.Logf("peak: %d of %d MiB, and %d in the buffers of sockets", peak>>20, mib, peakOfSockets>>20)
		if g.hasKilled() {
			report := t.Error
			if g.mayKill {
				report = t.Log
			}
			report("the process was killed for memory")
		}
	})
	return g
}

// hasKilled reports whether the kernel has killed a process of the group for memory.
func (g *group) hasKilled() bool {
	return number(g.file("memory.oom_control", "memory.events"), killsLine) > 0
}

func (g *group) file(v1, v2 string) string {
	if g.v2 {
		return filepath.Join(g.dir, v2)
	}
	return filepath.Join(g.dir, v1)
}

var (
	wholeLine = regexp.MustCompile(`(\d+)`)
	killsLine = regexp.MustCompile(`(?m)^oom_kill (\d+)`)
	anonLine  = regexp.MustCompile(`(?m)^(?:rss|anon) (\d+)`)
	sockLine  = regexp.MustCompile(`(?m)^sock (\d+)`)
	kernel2   = regexp.MustCompile(`(?m)^kernel (\d+)`)
)

// used returns the bytes of the processes and of their objects in the kernel. It leaves out cached files, which the
// kernel drops before it kills.
func (g *group) used() int {
	stat := filepath.Join(g.dir, "memory.stat")
	if g.v2 {
		return number(stat, anonLine) + number(stat, kernel2)
	}
	return number(stat, anonLine) + number(filepath.Join(g.dir, "memory.kmem.usage_in_bytes"), wholeLine)
}

func (g *group) usedBySockets() int {
	if g.v2 {
		return number(filepath.Join(g.dir, "memory.stat"), sockLine)
	}
	return number(filepath.Join(g.dir, "memory.kmem.tcp.usage_in_bytes"), wholeLine)
}

// number returns what a pattern finds in a file, or 0.
func number(path string, pattern *regexp.Regexp) int {
	text, _ := os.ReadFile(path)
	match := pattern.FindSubmatch(text)
	if match == nil {
		return 0
	}
	n, _ := strconv.Atoi(string(match[1]))
	return n
}

// start runs weir in the group, and waits until it is ready.
func (g *group) start(args ...string) *nodetest.Process {
	g.t.Helper()
	p := g.launch(args...)
	p.AwaitReady()
	return p
}

func (g *group) launch(args ...string) *nodetest.Process {
	enter := []string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, g.dir}
	return nodetest.RunBehind(g.t, enter, nil, args...)
}

func crash(p *nodetest.Process) {
	p.Cmd.Process.Kill()
	p.Wait()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
