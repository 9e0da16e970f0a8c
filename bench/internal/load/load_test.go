package load

import (
	"context"
	"errors"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// serve runs a server on loopback for the test.
func serve(t *testing.T, answer func(ctx *fasthttp.RequestCtx)) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &fasthttp.Server{Handler: answer, NoDefaultDate: true, MaxIdleWorkerDuration: 10 * time.Millisecond, CloseOnShutdown: true}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(listener) }()
	t.Cleanup(func() {
		server.Shutdown()
		listener.Close()
		<-ended
	})
	return listener.Addr().String()
}

const (
	body    = `{"caller":{"account":"{key}"}}`
	allowed = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"b","allowed":true,"limit":9,"remaining":3,"retry_after":0,"reset_after":1}]}`
	refused = `{"allowed":false,"status":429,"headers":{"Retry-After":"1"},"body":{},"effects":[],"degraded":false,"buckets":[{"bucket":"b","allowed":false,"limit":9,"remaining":0,"retry_after":1,"reset_after":1}]}`
)

// runFor makes a short run against the address.
func runFor(t *testing.T, address string, change func(*Config)) *Result {
	t.Helper()
	format := Decide(body)
	c := Config{
		Connections: 4, Duration: 100 * time.Millisecond, Batch: 1, Spread: Uniform, Keys: 10, Seed: 1,
		Model: Model{Limit: 3, Window: 365 * 24 * time.Hour},
	}
	if change != nil {
		change(&c)
	}
	c.Dial = func(int) (Caller, error) { return format.HTTP(address, c.Batch) }
	result, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// The server admits each key three times.
func TestCorrectServerIsVerified(t *testing.T) {
	for _, spread := range []Spread{Uniform, Zipf, Hot} {
		for _, batch := range []int{1, 3} {
			r, want := runAgainstCorrectServer(t, spread, batch)
			for r.Calls == 0 { // the machine paused during the measurement
				r, want = runAgainstCorrectServer(t, spread, batch)
			}
			if !r.Verified || r.Admitted != want || r.Sampled == 0 {
				t.Errorf("%s, batch of %d: %+v, want %d admitted", spread, batch, r, want)
			}
		}
	}
}

// runAgainstCorrectServer also returns how many requests the server admitted.
func runAgainstCorrectServer(t *testing.T, spread Spread, batch int) (r *Result, admitted int64) {
	var mu sync.Mutex
	counts := make(map[string]int)
	address := serve(t, func(ctx *fasthttp.RequestCtx) {
		mu.Lock()
		defer mu.Unlock()
		var answers []string
		for _, asked := range strings.Split(string(ctx.Request.Body()), `"account":"`)[1:] {
			key := asked[:12]
			if counts[key]++; counts[key] <= 3 {
				admitted++
				answers = append(answers, allowed)
			} else {
				answers = append(answers, refused)
			}
		}
		text := strings.Join(answers, ",")
		if batch > 1 {
			text = "[" + text + "]"
		}
		ctx.SetBodyString(text)
	})
	r = runFor(t, address, func(c *Config) { c.Spread, c.Batch = spread, batch })
	mu.Lock()
	defer mu.Unlock()
	return r, admitted
}

// The README's month refuses with 402.
func TestRefusalMayHaveAnyStatusOfAnError(t *testing.T) {
	for status, isValid := range map[string]bool{"429": true, "402": true, "503": true, "200": false, "0": false} {
		err := inspectDecisions([]byte(strings.Replace(refused, "429", status, 1)), make([]Verdict, 1))
		if (err == nil) != isValid {
			t.Errorf("status %s: %v", status, err)
		}
	}
}

func TestFaultyServersAreNotVerified(t *testing.T) {
	var turn atomic.Int64
	for name, answer := range map[string]func(*fasthttp.RequestCtx){
		"admits all":   func(ctx *fasthttp.RequestCtx) { ctx.SetBodyString(allowed) },
		"refuses all":  func(ctx *fasthttp.RequestCtx) { ctx.SetBodyString(refused) },
		"fails":        func(ctx *fasthttp.RequestCtx) { ctx.SetStatusCode(503) },
		"says nothing": func(ctx *fasthttp.RequestCtx) { ctx.SetBodyString(`{}`) },
		"is degraded": func(ctx *fasthttp.RequestCtx) {
			ctx.SetBodyString(strings.Replace(refused, `d":false,"b`, `d":true,"b`, 1))
		},
		"says too much": func(ctx *fasthttp.RequestCtx) { ctx.SetBodyString("[" + allowed + "," + refused + "]") },
		"is no JSON":    func(ctx *fasthttp.RequestCtx) { ctx.SetBodyString(allowed + "}") },
		"contradicts": func(ctx *fasthttp.RequestCtx) {
			ctx.SetBodyString(strings.Replace(allowed, `"b","allowed":true`, `"b","allowed":false`, 1))
		},
		"refuses without a": func(ctx *fasthttp.RequestCtx) { ctx.SetBodyString(strings.Replace(refused, "Retry-After", "X", 1)) },
		"breaks off": func(ctx *fasthttp.RequestCtx) {
			ctx.SetBodyString(refused)
			if turn.Add(1)%50 == 0 {
				ctx.Conn().Close()
			}
		},
	} {
		if r := runFor(t, serve(t, answer), nil); r.Verified {
			t.Errorf("%s: verified: %+v", name, r)
		}
	}
	if r := runFor(t, serve(t, func(ctx *fasthttp.RequestCtx) { ctx.SetBodyString(refused) }), func(c *Config) { c.Spread = New }); r.Verified {
		t.Errorf("fresh keys are refused: %+v", r)
	}
}

func TestStallCountsForAllCallsOfAnOpenLoop(t *testing.T) {
	const stall = 300 * time.Millisecond
	var stalled atomic.Bool
	address := serve(t, func(ctx *fasthttp.RequestCtx) {
		if stalled.CompareAndSwap(false, true) {
			time.Sleep(stall)
		}
		ctx.SetBodyString(allowed)
	})
	r := runFor(t, address, func(c *Config) {
		c.Connections, c.Rate, c.Duration, c.Model = 1, 200, 600*time.Millisecond, Model{}
	})
	// 60 of the 120 calls are due during the stall, half of them at least 150 ms before its end.
	if r.Calls != 120 || r.Latency.P90 < 100_000 || r.Latency.Max < 300_000 {
		t.Errorf("%d calls; %+v", r.Calls, r.Latency)
	}
}

func TestBounds(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for _, c := range []struct {
		model       Model
		asked       int64
		elapsed     time.Duration
		least, most int64
	}{
		{Model{3, year}, 2, time.Minute, 2, 2},
		{Model{3, year}, 9, time.Minute, 3, 3},
		{Model{3, time.Second}, 9, 0, 3, 3},
		{Model{3, time.Second}, 9, 333 * time.Millisecond, 3, 3},
		{Model{3, time.Second}, 9, 334 * time.Millisecond, 3, 4},
		{Model{3, time.Second}, 9, time.Minute, 3, 9},
		{Model{1_000_000_000, year}, math.MaxUint32, year, 1_000_000_000, 2_000_000_000},
		{Model{1_000_000_000, time.Millisecond}, math.MaxUint32, math.MaxInt64, 1_000_000_000, math.MaxUint32},
	} {
		if least, most := c.model.bounds(c.asked, c.elapsed); least != c.least || most != c.most {
			t.Errorf("%+v: %d to %d", c, least, most)
		}
	}
}

func TestPrepared(t *testing.T) {
	f := Decide(`{"a":"{key}","ip":"2001:{key in groups}::1"}`)
	p, err := f.prepare("host:1", 2)
	if err != nil {
		t.Fatal(err)
	}
	p.set([]uint64{42, 999_999_999_999})
	want := "POST /v1/decide HTTP/1.1\r\nHost: host:1\r\nContent-Type: application/json\r\nContent-Length: 103\r\n\r\n" +
		`[{"a":"000000000042","ip":"2001:0000:0000:0042::1"},{"a":"999999999999","ip":"2001:9999:9999:9999::1"}]`
	if string(p.text) != want {
		t.Errorf("%s", p.text)
	}
	template, err := Template("GET", "http://host:1/check/{key}?x=1", "X: y\r\n", "", "")
	if err != nil {
		t.Fatal(err)
	}
	if p, err = template.prepare("host:1", 1); err != nil {
		t.Fatal(err)
	}
	p.set([]uint64{7})
	if want := "GET /check/000000000007?x=1 HTTP/1.1\r\nHost: host:1\r\nX: y\r\nContent-Length: 0\r\n\r\n"; string(p.text) != want {
		t.Errorf("%s", p.text)
	}
	if _, err := template.prepare("host:1", 2); err == nil {
		t.Error("a template was asked for two decisions in one call")
	}
}

func TestRunRefusesInvalidConfigurations(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"no connection": func(c *Config) { c.Connections = 0 },
		"no duration":   func(c *Config) { c.Duration = 0 },
		"batch":         func(c *Config) { c.Batch = 1001 },
		"no keys":       func(c *Config) { c.Keys = 0 },
		"no window":     func(c *Config) { c.Model.Window = 0 },
		"dial":          func(c *Config) { c.Dial = func(int) (Caller, error) { return nil, errors.New("no") } },
	} {
		c := Config{
			Dial:        func(int) (Caller, error) { return Decide(body).HTTP("127.0.0.1:1", 1) },
			Connections: 1, Duration: time.Second, Batch: 1, Spread: Uniform, Keys: 1, Model: Model{1, time.Second},
		}
		change(&c)
		if _, err := Run(context.Background(), c); err == nil {
			t.Errorf("%s: it ran", name)
		}
	}
}
