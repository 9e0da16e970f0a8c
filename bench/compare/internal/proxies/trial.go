package proxies

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weir/bench/compare/internal/process"
)

// patience is how long a process may take to start or stop.
var patience = process.Patience(30 * time.Second)

// Trial plays one row.
type Trial struct {
	Row       Row
	Weir      string // the binary, by its absolute path
	Files     string // the directory with the proxies' files
	Directory string // an empty one
	DryRun    bool   // DryRun says that the trial ends once the proxy has passed a request.

	Log    io.Writer                `json:"-"` // for the output of nodes and proxy
	Settle func(admin string) error `json:"-"` // waits until a node is at rest
}

// Run starts an API, the nodes and the proxy, and plays the row.
func (t *Trial) Run(ctx context.Context) (*Result, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:3000")
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	api := new(emptyAPI)
	go fasthttp.Serve(listener, api.serve)

	nodes := &cluster{trial: t, nodes: map[int]*process.Process{}}
	defer nodes.stop()
	if err := nodes.start(); err != nil {
		return nil, err
	}
	p := proxyNamed(t.Row.Proxy)
	if t.Row.Proxy == weirProxy {
		p.command = weirProxyCommand(t.Weir, t.Row)
	}
	if err := p.write(t.Row, t.Files, t.Directory); err != nil {
		return nil, err
	}
	running, err := process.Start(t.Row.Proxy, "", "env", append([]string{"-C", t.Directory}, p.command...)...)
	if err != nil {
		return nil, err
	}
	defer running.Stop(time.Second) // nginx must end its workers
	running.CopyOutput(t.Log)
	if err := t.awaitProxy(ctx, running); err != nil {
		return nil, err
	}
	if t.DryRun {
		return &Result{Row: t.Row}, nil
	}
	result, err := t.play(ctx, nodes, api)
	if err != nil {
		return nil, err
	}
	if t.Row.Event == "" { // all nodes can answer
		result.Degraded, err = nodes.degraded()
	}
	return result, err
}

func (t *Trial) awaitProxy(ctx context.Context, proxy *process.Process) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	cs := clients{http2: t.Row.Load.HTTP2}
	send := cs.connect(bystander, 0)
	for send() != http.StatusOK {
		if _, err := proxy.CPU(); err != nil { // it has ended
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the proxy passes no request: %w", ctx.Err())
		}
		time.Sleep(50 * time.Millisecond)
	}
	return nil
}

func (t *Trial) play(ctx context.Context, nodes *cluster, api *emptyAPI) (*Result, error) {
	before, err := openedConnections()
	if err != nil {
		return nil, err
	}
	api.connections.Store(0)
	cs := clients{http2: t.Row.Load.HTTP2}
	load := newTally()
	others := newTally()
	sending, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { cs.standBy(sending, others) })
	running.Go(func() { cs.load(sending, t.Row.Load, load) })
	failure := nodes.undergo(t.Row.Event)
	time.AfterFunc(time.Duration(t.Row.Seconds)*time.Second, stop)
	running.Wait()
	after, err := openedConnections()
	return &Result{
		Row: t.Row, Load: load.answers(), Bystander: others.answers(), Passed: int(api.passed.Load()), Strays: int(api.strays.Load()),
		Connections: after - before - int(cs.dials.Load()+api.connections.Load()),
	}, errors.Join(failure, err, ctx.Err())
}

// emptyAPI answers 200, and counts the requests of the load, and the calls that were meant for weir.
type emptyAPI struct{ passed, strays, connections atomic.Int64 }

func (a *emptyAPI) serve(request *fasthttp.RequestCtx) {
	if request.ConnRequestNum() == 1 {
		a.connections.Add(1)
	}
	switch caller(request.Path()) {
	case "/" + bystander:
	case "/v1/forward-auth", "/readyz":
		a.strays.Add(1)
	default:
		a.passed.Add(1)
	}
}

var activeOpens = regexp.MustCompile(`Tcp:(?: -?\d+){4} (\d+)`)

// openedConnections returns the number of TCP connections that were begun in this network namespace.
func openedConnections() (int, error) {
	text, err := os.ReadFile("/proc/net/snmp")
	if err != nil {
		return 0, err
	}
	match := activeOpens.FindSubmatch(text)
	if match == nil {
		return 0, errors.New("/proc/net/snmp lacks ActiveOpens")
	}
	return strconv.Atoi(string(match[1]))
}
