package memory

// Honest streams of each protocol: slow readers, a slow application, and many quiet streams.

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// repeat calls move, with that pause, until it fails or the context ends.
func repeat(ctx context.Context, pause time.Duration, move func() error) error {
	for ctx.Err() == nil {
		if err := move(); err != nil {
			return err
		}
		sleep(ctx, pause)
	}
	return ctx.Err()
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// The paths of the loads.
const (
	slowReader      = "/shop.Files/Export"
	slowApplication = "/shop.Files/Import"
	quiet           = "/shop.Files/Watch"
	ordinary        = "/shop.Files/Put" // a short call, which the application answers after one piece
)

// serveStream is the application's part of a load. The slow side moves a piece a second.
func serveStream(ctx context.Context, path string, e end) error {
	switch path {
	case slowReader:
		return repeat(ctx, 0, e.send)
	case slowApplication:
		return repeat(ctx, time.Second, e.receive)
	case ordinary:
		return e.receive()
	}
	err := e.send()
	<-ctx.Done()
	return err
}

// useStream is the visitor's part. It calls begun after the first piece, and returns only if the stream ends.
func useStream(ctx context.Context, path string, e end, begun func()) error {
	move, pause := e.receive, time.Duration(0)
	switch path {
	case slowReader:
		pause = time.Second
	case slowApplication:
		move = e.send
	}
	if err := move(); err != nil {
		return err
	}
	begun()
	return repeat(ctx, pause, move)
}

// An audience is the visitors of one proxy. Their streams end with the test.
type audience struct {
	site     *site
	protocol protocol
	visiting sync.WaitGroup
	broken   atomic.Int64 // streams
}

func newAudience(t *testing.T, p protocol, mib int) *audience {
	a := &audience{protocol: p, site: startProxy(t, mib, pages, "--to", p.serve(t), "--trusted-hops", "0")}
	t.Cleanup(a.visiting.Wait)
	return a
}

// add opens so many streams of one visitor, and waits until they have begun.
func (a *audience) add(path string, streams int) {
	open := a.protocol.connect(a.site)
	var beginning sync.WaitGroup
	for range streams {
		beginning.Add(1)
		begun := sync.OnceFunc(beginning.Done)
		a.visiting.Go(func() {
			defer begun()
			a.visit(open, path, time.Hour, begun)
		})
	}
	beginning.Wait()
}

// wave opens so many quiet streams for each visitor, and waits for their end.
func (a *audience) wave(visitors, each int, lifetime time.Duration) {
	var visiting sync.WaitGroup
	for range visitors {
		open := a.protocol.connect(a.site)
		for range each {
			visiting.Go(func() { a.visit(open, quiet, lifetime, func() {}) })
		}
	}
	visiting.Wait()
}

// visit uses one stream. It counts as broken unless it begins within a minute, and then lasts for its lifetime.
func (a *audience) visit(open opener, path string, lifetime time.Duration, begun func()) {
	ctx, cancel := context.WithCancel(a.site.t.Context())
	defer cancel()
	timer := time.AfterFunc(time.Minute, cancel)
	defer timer.Stop()
	hasBegun := false
	e, err := open(ctx, path)
	if err == nil {
		err = useStream(ctx, path, e, func() {
			hasBegun = true
			timer.Reset(lifetime)
			begun()
		})
	}
	if hasBegun && ctx.Err() != nil {
		return
	}
	if a.site.t.Context().Err() == nil && a.broken.Add(1) == 1 {
		a.site.t.Log("the first broken stream:", err)
	}
}

// isAlive reports whether the proxy answers on its admin port.
func (s *site) isAlive() bool {
	status, _ := nodetest.ReadAnswer(client.Get("http://" + s.net.At(1, 8001) + "/healthz"))
	client.CloseIdleConnections()
	return status == http.StatusOK
}

func TestHonestStreams(t *testing.T) {
	for _, p := range protocols {
		for _, load := range []struct {
			name, path     string
			visitors, each int
		}{
			{"slow-readers", slowReader, 60, 1},
			{"many-slow-readers", slowReader, 300, 1},
			{"slow-application", slowApplication, 150, 1},
			{"quiet", quiet, 15, 100},
		} {
			t.Run(p.name+","+load.name, func(t *testing.T) {
				a := newAudience(t, p, 256)
				for i := 0; i < load.visitors && a.site.isAlive(); i++ {
					a.add(load.path, load.each)
				}
				for i := 0; i < 20 && a.site.isAlive(); i++ {
					time.Sleep(time.Second)
				}
				a.wave(1, 1, 0) // the load must not stall a further call
				same(t, "broken streams", a.broken.Load(), 0)
			})
		}
	}
}

// Between two waves, short calls make garbage. Go then reuses the memory of freed buffers, which touches all of it.
func TestHonestWavesOfStreams(t *testing.T) {
	for _, p := range protocols {
		t.Run(p.name, func(t *testing.T) {
			a := newAudience(t, p, 256)
			for wave := 0; wave < 4 && a.site.isAlive(); wave++ {
				a.wave(18, 50, 3*time.Second)
				for range 40 {
					a.wave(1, 50, 0)
				}
			}
			same(t, "broken streams", a.broken.Load(), 0)
		})
	}
}

// The test adds 25 readers a second until a stream breaks, and logs their number, which the proxy's page names.
func TestSlowReadersThatFit(t *testing.T) {
	for _, mib := range []int{256, 1024} {
		t.Run(fmt.Sprint(mib), func(t *testing.T) {
			a := newAudience(t, overGRPC, mib)
			a.site.group.mayKill = true
			readers := 0
			for ; readers < 5000; readers += 25 {
				for range 25 {
					a.add(slowReader, 1)
				}
				time.Sleep(time.Second)
				if a.broken.Load() > 0 || !a.site.isAlive() {
					break
				}
			}
			t.Logf("%d slow readers fit; the proxy is alive: %t", readers, a.site.isAlive())
			same(t, "500 slow readers fit", readers >= 500, true)
		})
	}
}
