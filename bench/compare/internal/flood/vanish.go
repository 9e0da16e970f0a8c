package flood

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"syscall"

	"weir/bench/compare/internal/process"
)

// Vanish makes processes disappear as if their machine had lost power. They stop, and all packets of their sockets are
// dropped, so that the kernel neither acknowledges nor refuses anything for them.
func (*Network) Vanish(ctx context.Context, processes ...*process.Process) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, p := range processes {
		if err := p.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
	}
	sockets, err := exec.CommandContext(ctx, "ss", "--tcp", "--udp", "--all", "--numeric", "--processes").Output()
	if err != nil {
		return fmt.Errorf("ss: %w", err)
	}
	script := "add table ip vanished; add chain ip vanished arrival { type filter hook input priority 0; }"
	for _, p := range processes {
		matches := packetsOf(p.ID(), string(sockets))
		if len(matches) == 0 {
			return fmt.Errorf("ss shows no socket of process %d", p.ID())
		}
		for _, match := range matches {
			script += "; add rule ip vanished arrival " + match + " drop"
		}
	}
	if out, err := exec.CommandContext(ctx, "nft", script).CombinedOutput(); err != nil {
		return fmt.Errorf("nft: %w: %s", err, out)
	}
	return nil
}

// packetsOf returns nft's matches for the packets from and to a process, given the output of ss.
func packetsOf(pid int, sockets string) (matches []string) {
	port := func(address string) string {
		return strings.Replace(address[strings.LastIndex(address, ":")+1:], "*", "1-65535", 1)
	}
	for socket := range strings.Lines(sockets) {
		if !strings.Contains(socket, fmt.Sprintf(",pid=%d,", pid)) {
			continue
		}
		fields := strings.Fields(socket) // protocol, state, two queues, own address, peer's address
		for _, format := range []string{"%s sport %s %s dport %s", "%s dport %s %s sport %s"} {
			matches = append(matches, fmt.Sprintf(format, fields[0], port(fields[4]), fields[0], port(fields[5])))
		}
	}
	return matches
}
