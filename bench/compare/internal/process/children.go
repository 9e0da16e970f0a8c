package process

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// CPUWithChildren returns the CPU time of the process and its running workers. It works on Linux only.
func (p *Process) CPUWithChildren() (time.Duration, error) {
	sum, err := p.CPU()
	if err != nil {
		return 0, err
	}
	all, _ := filepath.Glob("/proc/[0-9]*/status") // the pattern is well-formed
	for _, name := range all {
		status, _ := os.ReadFile(name) // another process may have ended
		if !strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", p.command.Process.Pid)) {
			continue
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(name)))
		var used unix.Timespec
		if err := unix.ClockGettime(cpuClock(pid), &used); err != nil {
			return 0, fmt.Errorf("CPU time of a worker of %s: %w", p.name, err)
		}
		sum += time.Duration(used.Nano())
	}
	return sum, nil
}

// cpuClock returns what clock_getcpuclockid(3) does.
func cpuClock(pid int) int32 { return ^int32(pid)<<3 | 2 }
