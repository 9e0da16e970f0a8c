package deploy

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// workspace runs the programs of a test in a directory.
type workspace struct {
	t   *testing.T
	dir string
	env []string // nil: that of the test
}

// address returns a free address.
func (w *workspace) address() string {
	w.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// write writes a file for the test, and returns its path.
func (w *workspace) write(name, text string) string {
	w.t.Helper()
	path := filepath.Join(w.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
	return path
}

func (w *workspace) command(program string, args ...string) *exec.Cmd {
	c := exec.Command(program, args...)
	c.Env, c.Dir = w.env, w.dir
	return c
}

// start starts a program that runs until the test ends. If the test fails, it shows the end of the log.
func (w *workspace) start(program string, args ...string) {
	w.t.Helper()
	log, err := os.Create(filepath.Join(w.dir, filepath.Base(program)+".log"))
	if err != nil {
		w.t.Fatal(err)
	}
	c := w.command(program, args...)
	c.Stdout, c.Stderr = log, log
	if err := c.Start(); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() {
		_ = c.Process.Kill() // an error means that it has ended already
		_ = c.Wait()
		log.Close()
		if w.t.Failed() {
			text, _ := os.ReadFile(log.Name())
			w.t.Logf("%s:\n%s", program, text[max(0, len(text)-4000):])
		}
	})
}

// run runs a command of the shell and returns its output.
func (w *workspace) run(command string) string {
	w.t.Helper()
	out, err := w.command("sh", "-ec", command).CombinedOutput()
	if err != nil {
		w.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

func (w *workspace) eventually(what string, holds func() bool) {
	w.t.Helper()
	for deadline := time.Now().Add(10 * time.Minute); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			w.t.Fatal("never: " + what)
		}
	}
}
