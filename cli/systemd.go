package cli

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strconv"
)

// notifySystemd sends the state of the node to systemd, which waits for READY=1 if the unit has
// Type=notify. Under other service managers it does nothing.
func notifySystemd(log *slog.Logger, state string) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		_, err = io.WriteString(conn, state)
		conn.Close()
	}
	if err != nil {
		log.Warn("cannot notify systemd, which may restart this node; allow AF_UNIX in its unit", "error", err)
	}
}

// socketOfSystemd returns the listener that a socket unit has passed to this process, or nil. systemd keeps the socket
// open between two processes, so that connections wait in the kernel.
func socketOfSystemd() (net.Listener, error) {
	if os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) { // The variables may be inherited from a parent process.
		return nil, nil
	}
	if count := os.Getenv("LISTEN_FDS"); count != "1" {
		return nil, fmt.Errorf("systemd has passed %q sockets; give one, and begin a drop-in with an empty ListenStream=", count)
	}
	const firstPassed = 3
	file := os.NewFile(firstPassed, "LISTEN_FDS")
	defer file.Close() // the listener has a copy
	l, err := net.FileListener(file)
	if err != nil {
		return nil, fmt.Errorf("cannot use the socket from systemd; give a ListenStream with a port or a path: %w", err)
	}
	return l, nil
}
