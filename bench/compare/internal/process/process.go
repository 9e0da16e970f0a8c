package process

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// PatienceVariable names the environment variable that replaces each [Patience]. Tests set it, so that a slow machine fails none.
const PatienceVariable = "BENCH_PATIENCE"

// Patience returns how long to wait for a server. That is the usual time, unless [PatienceVariable] has a duration.
func Patience(usual time.Duration) time.Duration {
	if given, err := time.ParseDuration(os.Getenv(PatienceVariable)); err == nil {
		return given
	}
	return usual
}

// Process is a running program.
type Process struct {
	name    string
	command *exec.Cmd
	output  output
	exited  chan struct{}
}

// output keeps the end of the output of a process, and watches for its ready line.
type output struct {
	mu    sync.Mutex
	text  []byte
	sign  []byte        // text of the ready line; nil once the process has written it
	ready chan struct{} // closed then
	copy  io.Writer     // may be nil
}

const outputKept = 16 << 10

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text = append(o.text, p...)
	if o.copy != nil {
		o.copy.Write(p)
	}
	if o.sign != nil && bytes.Contains(o.text, o.sign) {
		o.sign = nil
		close(o.ready)
	}
	if over := len(o.text) - outputKept; over > 0 {
		o.text = slices.Delete(o.text, 0, over)
	}
	return len(p), nil
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return string(o.text)
}

// Start starts a program, which is ready when it writes the sign. The program has its own process
// group, so that Ctrl-C reaches only this process.
func Start(name string, sign string, binary string, args ...string) (*Process, error) {
	p := &Process{name: name, exited: make(chan struct{})}
	p.output.sign, p.output.ready = []byte(sign), make(chan struct{})
	p.command = exec.Command(binary, args...)
	p.command.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "WEIR_") })
	p.command.Env = append(p.command.Env, "WEIR_IN_MEMORY=true") // no benchmark needs its counts after a stop
	p.command.Stdout, p.command.Stderr = &p.output, &p.output
	p.command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := p.command.Start(); err != nil {
		return nil, fmt.Errorf("starting %s: %w", name, err)
	}
	go func() {
		defer close(p.exited)
		p.command.Wait() // its status is read from ProcessState
	}()
	return p, nil
}

// CopyOutput writes the recent output of the process to w, and all that follows.
func (p *Process) CopyOutput(w io.Writer) {
	p.output.mu.Lock()
	defer p.output.mu.Unlock()
	w.Write(p.output.text)
	p.output.copy = w
}

// AwaitReady waits until the process is ready.
func (p *Process) AwaitReady(within time.Duration) error {
	select {
	case <-p.output.ready:
		return nil
	case <-p.exited:
		return p.ended()
	case <-time.After(within):
		return fmt.Errorf("%s is not ready after %s: %s", p.name, within, p.output.String())
	}
}

// ended returns an error with the last output of a process that has ended too early.
func (p *Process) ended() error {
	return fmt.Errorf("%s has ended: %v: %s", p.name, p.command.ProcessState, p.output.String())
}

// Kill kills the process and waits until it has ended.
func (p *Process) Kill() {
	p.command.Process.Kill()
	<-p.exited
}

// Stop asks the process to end, and kills its process group if that takes too long.
func (p *Process) Stop(within time.Duration) {
	p.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
	case <-time.After(within):
		syscall.Kill(-p.command.Process.Pid, syscall.SIGKILL)
		<-p.exited
	}
}

// ID returns the process ID.
func (p *Process) ID() int { return p.command.Process.Pid }

// Signal sends a signal to the process.
func (p *Process) Signal(s os.Signal) error { return p.command.Process.Signal(s) }

// CPU returns the processor time of the process in user and system mode. It works on Linux only.
func (p *Process) CPU() (time.Duration, error) {
	var used unix.Timespec
	if err := unix.ClockGettime(cpuClock(p.command.Process.Pid), &used); err != nil {
		select {
		case <-p.exited:
			return 0, p.ended()
		default:
			return 0, fmt.Errorf("CPU time of %s: %w", p.name, err)
		}
	}
	return time.Duration(used.Nano()), nil
}

// Written returns the bytes that the process has written to disks, in whole pages. It works on Linux only.
func (p *Process) Written() (n int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.command.Process.Pid))
	if err == nil {
		_, field, _ := strings.Cut(string(text), "\nwrite_bytes:")
		_, err = fmt.Sscan(field, &n)
	}
	if err == nil && n == 0 {
		err = errors.New("none are counted; TMPDIR must be on a disk")
	}
	if err != nil {
		return 0, fmt.Errorf("writes of %s: %w", p.name, err)
	}
	return n, nil
}

// Memory returns a size from the status of the process in bytes: VmRSS is its resident memory, VmHWM the peak
// of that. It works on Linux only.
func (p *Process) Memory(field string) (int64, error) { return Memory(p.command.Process.Pid, field) }

// Memory is [Process.Memory] for any process.
func Memory(pid int, field string) (n int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err == nil {
		_, value, _ := strings.Cut(string(text), "\n"+field+":")
		_, err = fmt.Sscan(value, &n)
	}
	if err != nil {
		return 0, fmt.Errorf("memory of process %d: %w", pid, err)
	}
	return n << 10, nil
}

// ResetPeak lets VmHWM begin anew at the present size. It works on Linux only.
func (p *Process) ResetPeak() error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.command.Process.Pid), []byte("5"), 0)
}
