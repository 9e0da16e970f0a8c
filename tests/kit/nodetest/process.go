package nodetest

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weir/tests/kit/effort"
	"weir/tests/kit/heap"
)

// Main runs the tests of a package that uses this one, and fails if a goroutine is left
// after them.
func Main(m goleak.TestingM, options ...goleak.Option) {
	// Most tests wait most of the time. But on a busy machine, the heartbeats of more clusters can use up the share of one process.
	flag.Set("test.parallel", strconv.Itoa(min(runtime.GOMAXPROCS(0)+1, 8)))
	heap.CollectSeldom()
	// curl and Python would send their calls to loopback through a proxy. Downloads use https_proxy.
	for _, name := range []string{"http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"} {
		os.Unsetenv(name)
	}
	// After an unread body, net/http sleeps for half a second and then closes the connection. goleak waits less long.
	options = append(options, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
	goleak.VerifyTestMain(m, append(options, goleak.Cleanup(func(status int) {
		os.RemoveAll(buildDir)
		os.Exit(status)
	}))...)
}

// buildDir is where this process keeps the program, once it has built it. Its name is random, because
// a killed test leaves its directory behind, and process IDs repeat.
var buildDir string

// built is the program that scripts/test has built for all packages, if any. Its path differs in each run, so it is read before
// go test notes the variables on which a cached result depends.
var built = os.Getenv("WEIR_TEST_BUILT")

// build builds the program when a test first needs it. With $WEIR_TEST_RACE it has the race
// detector, and takes ten times as long for everything.
var build = sync.OnceValues(func() (file string, err error) {
	race := os.Getenv("WEIR_TEST_RACE") != ""
	if built != "" && !race {
		return built, nil
	}
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	if buildDir, err = os.MkdirTemp("", "weir-test-"); err != nil {
		return "", err
	}
	file = filepath.Join(buildDir, "weir")
	build := exec.Command("scripts/build", file, "test")
	if race {
		build = exec.Command("go", "build", "-race", "-ldflags", "-X main.version=test", "-o", file, "./cmd/node")
	}
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w: %s", build, err, out)
	}
	return file, nil
})

// moduleRoot returns the directory with scripts/build, above that of the test.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	for err == nil {
		if _, missing := os.Stat(filepath.Join(dir, "scripts/build")); missing == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			err = errors.New("no scripts/build above the directory of the test")
		}
		dir = filepath.Dir(dir)
	}
	return "", err
}

// ProgramVariable names a file that is the program weir, so that tests need not build it.
const ProgramVariable = "WEIR_TEST_PROGRAM"

// Program returns the path of the program weir, which it builds once.
func Program(t testing.TB) string {
	t.Helper()
	if file := os.Getenv(ProgramVariable); file != "" {
		return file
	}
	file, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// Process is a process that runs weir.
type Process struct {
	T      testing.TB
	Cmd    *exec.Cmd
	Stdout *Output
	Stderr *Output
	exited chan struct{}
}

// Output is what a process has written so far.
type Output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

// Write implements io.Writer.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

// String returns what the process has written so far.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// Run runs weir with these arguments, and with these variables added to the environment.
// The process is killed when the test ends.
func Run(t testing.TB, env []string, args ...string) *Process {
	t.Helper()
	return RunBehind(t, nil, env, args...)
}

// RunBehind is Run behind a command that executes its arguments, such as ip netns exec.
func RunBehind(t testing.TB, command, env []string, args ...string) *Process {
	t.Helper()
	return RunLine(t, env, slices.Concat(command, []string{Program(t)}, args)...)
}

// RunLine is Run for any command line, such as that of an earlier release.
func RunLine(t testing.TB, env []string, line ...string) *Process {
	t.Helper()
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = append(os.Environ(), env...)
	return RunCmd(t, cmd)
}

// RunCmd is RunLine for a command that needs more than a line, such as further files.
func RunCmd(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	d := &Process{T: t, Cmd: cmd, Stdout: new(Output), Stderr: new(Output), exited: make(chan struct{})}
	d.Cmd.Stdout, d.Cmd.Stderr = d.Stdout, d.Stderr
	if err := d.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(d.exited)
		d.Cmd.Wait() // its status is read from ProcessState
	}()
	t.Cleanup(func() {
		d.Cmd.Process.Kill()
		<-d.exited
		if t.Failed() {
			t.Logf("%v\nstdout: %s\nstderr: %s", cmd.Args, d.Stdout, d.Stderr)
		}
	})
	return d
}

// Wait waits until the process has ended, and returns its exit status.
func (d *Process) Wait() int {
	d.T.Helper()
	select {
	case <-d.exited:
	case <-time.After(effort.Patience()):
		d.T.Fatal("the process has not ended in ", effort.Patience())
	}
	return d.Cmd.ProcessState.ExitCode()
}

// AwaitReady waits until the node is ready for traffic.
func (d *Process) AwaitReady() {
	d.T.Helper()
	Eventually(d.T, "the process prints its ready line", func() bool {
		select {
		case <-d.exited:
			d.T.Fatalf("ended with %d: %s", d.Cmd.ProcessState.ExitCode(), d.Stderr)
		default:
		}
		return strings.Contains(d.Stdout.String(), " ready ")
	})
}

// Loopback is a part of 127.0.0.0/8 for one test. Each of its nodes has an address of its
// own there, and uses the default ports.
type Loopback struct{ a, b int }

// claims has a socket for each part that this process has chosen. They stay open until it ends.
var claims sync.Map

// NewLoopback chooses a part that no other test has, in this process or in another. It skips the test on
// a system that has only 127.0.0.1, such as macOS.
func NewLoopback(t testing.TB) Loopback {
	t.Helper()
	for range 100 {
		l := Loopback{10 + rand.IntN(200), 1 + rand.IntN(250)}
		claim, err := net.ListenPacket("udp", l.At(255, 7945))
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Skip("needs all of 127.0.0.0/8 on loopback, as on Linux")
		}
		claims.Store(l, claim) // after another error, the test's own listeners fail and report it
		return l
	}
	panic("nodetest: UDP port 7945 is in use on all of 127.0.0.0/8")
}

// Host returns the address of a node, which has a number from 1 to 254.
func (l Loopback) Host(node int) string { return fmt.Sprintf("127.%d.%d.%d", l.a, l.b, node) }

// At returns host:port of a node.
func (l Loopback) At(node, port int) string { return fmt.Sprintf("%s:%d", l.Host(node), port) }

// Flags returns the flags with which a node listens at its address, followed by more. They include --in-memory, because
// tests use windows of a year so that the machine's speed does not matter.
func (l Loopback) Flags(node int, more ...string) []string {
	return append([]string{
		"--http", l.At(node, 8080), "--admin", l.At(node, 8081), "--gossip", l.At(node, 7946), "--rpc", l.At(node, 7947), "--in-memory",
	}, more...)
}
