package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// whileLoading is a log that calls the function while the node looks at its snapshot.
type whileLoading func()

func (f whileLoading) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "no snapshot yet") {
		f()
	}
	return len(line), nil
}

// listeningFront keeps its listeners open until the test ends.
type listeningFront struct {
	noFront
	t *testing.T
}

func (f listeningFront) Serve(l Listeners) {
	f.t.Cleanup(ports{http: l.HTTP, admin: l.Admin, envoy: l.Envoy}.close)
}

func occupy(t *testing.T, address string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// withFixedPorts returns a configuration with a snapshot and a front. Its ports are free, and lie below those that
// the system gives to other tests.
func withFixedPorts(t *testing.T) Config {
	var free []string
	for port := 21000; len(free) < 3 && port < 22000; port++ {
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			free = append(free, l.Addr().String())
			l.Close()
		}
	}
	return Config{
		HTTP: free[0], Admin: free[1], Envoy: free[2], Snapshot: filepath.Join(t.TempDir(), "snapshot"),
		Front: func(*Node) Front { return listeningFront{t: t} },
	}
}

func TestPortsRefuseCallersWhileTheSnapshotLoads(t *testing.T) {
	c := withFixedPorts(t)
	refusals := func() string {
		var refused []bool
		for _, address := range []string{c.HTTP, c.Admin, c.Envoy} {
			conn, err := net.DialTimeout("tcp", address, time.Minute)
			if err == nil {
				conn.Close()
			}
			refused = append(refused, errors.Is(err, syscall.ECONNREFUSED))
		}
		return fmt.Sprint(refused)
	}
	var meanwhile string
	c.Log = slog.New(slog.NewTextHandler(whileLoading(func() { meanwhile = refusals() }), nil))
	if _, err := openAlone(t, c); err != nil {
		t.Fatal(err)
	}
	same(t, "refused meanwhile", meanwhile, "[true true true]")
	same(t, "refused afterwards", refusals(), "[false false false]")
}

func TestPortInUseIsReportedBeforeTheSnapshotLoads(t *testing.T) {
	c := withFixedPorts(t)
	occupy(t, c.Admin)
	c.Log = slog.New(slog.NewTextHandler(whileLoading(func() { t.Error("the node loads its snapshot") }), nil))
	_, err := openAlone(t, c)
	same(t, "the error", fmt.Sprint(err), "admin: "+c.Admin+" is in use by another process")
}

func TestPortThatIsTakenWhileTheSnapshotLoadsIsReported(t *testing.T) {
	c := withFixedPorts(t)
	c.Log = slog.New(slog.NewTextHandler(whileLoading(func() { occupy(t, c.Admin) }), nil))
	_, err := openAlone(t, c)
	same(t, "the error", fmt.Sprint(err), "admin: "+c.Admin+" is in use by another process")
	occupy(t, c.HTTP) // the node has closed its other ports
}
