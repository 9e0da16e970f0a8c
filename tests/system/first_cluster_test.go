package system

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// The commands of docs/first-cluster.md run in one shell. Each must print the block below it.
func TestCommandsOfFirstClusterWork(t *testing.T) {
	needs(t, "openssl", "curl")
	t.Parallel()
	_, blocks := nodetest.ReadPage(t, "../../docs/first-cluster.md")
	dir := t.TempDir()
	work, programs := filepath.Join(dir, "work"), filepath.Join(dir, "bin")
	for _, d := range []string{work, programs} {
		if err := os.Mkdir(d, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(nodetest.Program(t), filepath.Join(programs, "weir")); err != nil {
		t.Fatal(err)
	}

	// The addresses of the page may be in use, so the test replaces them by its own.
	own := nodetest.NewLoopback(t)
	elsewhere := strings.NewReplacer("127.0.0.", strings.TrimSuffix(own.Host(0), "0"))
	const next = "== the next block =="
	script := "set -eu\n"
	for _, b := range blocks {
		if b.Language == "sh" {
			script += "echo '" + next + "'\n" + elsewhere.Replace(b.Text)
		}
	}
	// Python 3.13 and later verify certificates this strictly.
	script += "openssl verify -x509_strict -purpose sslserver -CAfile ca.pem node-1.pem >&2\n"
	printed := strings.Split(runShell(t, work, programs, script), next+"\n")[1:]

	shown := 0
	for i, b := range blocks {
		if b.Language != "sh" {
			continue
		}
		if len(printed) == 0 {
			t.Fatalf("never reached:\n%s", b.Text)
		}
		want := ""
		if i+1 < len(blocks) && blocks[i+1].Language == "text" {
			want = elsewhere.Replace(blocks[i+1].Text)
			shown++
		}
		if !prints(want, printed[0]) {
			t.Errorf("%s\nprints\n%s\nand not\n%s", b.Text, printed[0], want)
		}
		printed = printed[1:]
	}
	if shown < 8 {
		t.Errorf("%d blocks show what they print", shown)
	}
}

// tooLongFor allows for a busy machine; usually the script takes ten seconds.
const tooLongFor = 2 * time.Minute

// runShell runs the script with bash in the directory, and returns its output. All processes of the
// script must have ended.
func runShell(t *testing.T, dir, programs, script string) string {
	t.Helper()
	var files [2]*os.File // not pipes, which a remaining process would keep open
	for i, name := range []string{"output.log", "errors.log"} {
		var err error
		if files[i], err = os.Create(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		defer files[i].Close()
	}
	shell := exec.Command("bash", "-c", script)
	shell.Dir = dir
	shell.Env = append(os.Environ(), "PATH="+programs+":"+os.Getenv("PATH"), "no_proxy=*")
	shell.Stdout, shell.Stderr = files[0], files[1]
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	everything := -shell.Process.Pid
	tooLong := time.AfterFunc(tooLongFor, func() { syscall.Kill(everything, syscall.SIGKILL) })
	failure := shell.Wait()
	onTime := tooLong.Stop()
	left := syscall.Kill(everything, syscall.SIGKILL) == nil
	switch {
	case !onTime:
		t.Fatalf("not done after %s:%s", tooLongFor, logs(dir))
	case failure != nil:
		t.Fatalf("%v:%s", failure, logs(dir))
	case left:
		t.Error("something still runs when the shell has ended")
	}
	printed, err := os.ReadFile(files[0].Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(printed)
}

// logs returns the contents of the log files in a directory.
func logs(dir string) (all string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.log")) // the pattern is well-formed
	for _, file := range files {
		text, err := os.ReadFile(file)
		all += fmt.Sprintf("\n%s: %v\n%s", filepath.Base(file), err, text)
	}
	return all
}
