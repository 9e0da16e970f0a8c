package proxies

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

const (
	proxyAddress         = "127.0.0.1:8000"
	streamsPerConnection = 100
	requestTimeout       = 10 * time.Second
	bystanderInterval    = 50 * time.Millisecond
)

// source returns one of the caller's addresses.
func (c caller) source(i int) net.IP {
	network := map[caller]byte{byAddress: 1, byKey: 2, honest: 3, bystander: 4}[c]
	return net.IPv4(127, 1, network, byte(1+i))
}

func (c caller) url() string { return "http://" + proxyAddress + "/" + string(c) }

// sender sends a request, and returns its status, or 0 if there is no answer.
type sender func() int

// clients sends the requests of a trial.
type clients struct {
	http2 bool
	dials atomic.Int64
}

func (cs *clients) dial(from net.IP) (net.Conn, error) {
	cs.dials.Add(1)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from}, Timeout: requestTimeout}
	return dialer.Dial("tcp", proxyAddress)
}

// connect returns a sender with a connection of its own. With HTTP/2, it is safe for concurrent use.
func (cs *clients) connect(c caller, address int) sender {
	if cs.http2 {
		return cs.connectHTTP2(c, address)
	}
	client := &fasthttp.HostClient{ // needs less of the shared CPUs than net/http
		Addr: proxyAddress, MaxIdemponentCallAttempts: 1,
		Dial: func(string) (net.Conn, error) { return cs.dial(c.source(address)) },
	}
	var request fasthttp.Request
	var response fasthttp.Response
	request.SetRequestURI(c.url())
	request.Header.Set("X-Api-Key", string(c))
	return func() int {
		if client.DoTimeout(&request, &response, requestTimeout) != nil {
			return 0
		}
		return response.StatusCode()
	}
}

func (cs *clients) connectHTTP2(c caller, address int) sender {
	transport := &http.Transport{
		Protocols: new(http.Protocols), MaxConnsPerHost: 1,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return cs.dial(c.source(address)) },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	client := http.Client{Transport: transport, Timeout: requestTimeout}
	return func() int {
		response, err := client.Get(c.url())
		if err != nil {
			return 0
		}
		defer response.Body.Close()
		io.Copy(io.Discard, response.Body)
		return response.StatusCode
	}
}

// load sends a load until the context ends, and waits for the last answers.
func (cs *clients) load(ctx context.Context, load Load, t *tally) {
	var running sync.WaitGroup
	sharing := 1
	if cs.http2 {
		sharing = streamsPerConnection
	}
	for i := range load.Clients / sharing {
		send := cs.connect(load.Caller, i%load.Addresses)
		for range sharing {
			running.Go(func() {
				t.record(send)
				for load.Caller != honest && ctx.Err() == nil {
					t.record(send)
				}
			})
		}
	}
	running.Wait()
}

// standBy sends the bystander's requests until the context ends. Each has a new connection, like a new visitor.
func (cs *clients) standBy(ctx context.Context, t *tally) {
	var running sync.WaitGroup
	for tick := time.Tick(bystanderInterval); ctx.Err() == nil; <-tick {
		running.Go(func() { t.record(cs.connect(bystander, 0)) })
	}
	running.Wait()
}
