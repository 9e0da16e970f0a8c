package flood

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// floodHost is both the destination and the source of wrk's connections. The bystander's have 127.0.0.1.
const floodHost = "127.0.0.2"

// Isolated returns a command that runs in a new network namespace, which ends with it.
func Isolated(ctx context.Context, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, "unshare", "--net")
	if os.Geteuid() != 0 {
		command.Args = append(command.Args, "--map-root-user")
	}
	command.Args = append(command.Args, args...)
	command.Cancel = func() error { return command.Process.Signal(syscall.SIGTERM) } // so that it stops its servers
	return command
}

// Possible returns an error if this user cannot set up the row's network.
func (r Row) Possible(ctx context.Context) error {
	if err := Isolated(ctx, "true").Run(); err != nil {
		return fmt.Errorf("a network namespace needs Linux, and root or user namespaces: %w", err)
	}
	if r.Loss == 0 {
		return nil
	}
	if err := Isolated(ctx, "nft", "add table ip loss").Run(); err != nil {
		return fmt.Errorf("packet loss needs root and nftables: %w", err)
	}
	return nil
}

// Network is the network of a process that [Isolated] has started.
type Network struct{}

// OpenNetwork sets the network up. It refuses to change one that is in use.
func OpenNetwork() (*Network, error) {
	links, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	for _, link := range links {
		if link.Flags&net.FlagUp != 0 {
			return nil, errors.New("a trial needs a new network namespace")
		}
	}
	if err := raiseFileLimit(); err != nil {
		return nil, err
	}
	return new(Network), execute("ip link set lo up", "ip address add "+floodHost+"/32 dev lo")
}

// raiseFileLimit raises the limit of child processes. Go raises only its own.
func raiseFileLimit() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return err
	}
	limit.Cur = limit.Max
	return syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
}

// lose drops so many of a thousand packets, which have the size of Ethernet's. It drops them on arrival, because the
// sender would learn of an earlier drop.
func (*Network) lose(packets int) error {
	return execute(
		"ip link set lo mtu 1500 gso_max_segs 1",
		"nft add table ip loss",
		"nft add chain ip loss arrival { type filter hook input priority 0 ; }",
		fmt.Sprintf("nft add rule ip loss arrival numgen random mod 1000 < %d drop", packets),
	)
}

// repair ends the loss.
func (*Network) repair() error { return execute("nft delete table ip loss") }

func execute(commands ...string) error {
	for _, command := range commands {
		words := strings.Fields(command)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", command, err, out)
		}
	}
	return nil
}
