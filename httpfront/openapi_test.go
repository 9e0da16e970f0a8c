package httpfront

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime/pprof"
	"runtime/trace"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/httpfront/internal/server"
	"weir/policy/file"
	"weir/tests/kit/apitest"
)

// ports are the names of the listeners in the description.
var ports = map[server.Listener][]string{
	server.OnAPI: {"api"}, server.OnAdmin: {"admin"}, server.OnAPI | server.OnAdmin: {"api", "admin"},
}

// The description has exactly the endpoints that exist, with listener and role.
func TestDescriptionOfEndpoints(t *testing.T) {
	d, err := document()
	if err != nil {
		t.Fatal(err)
	}
	roles := map[server.Role]string{server.RoleNone: "", server.RoleDecide: "decide", server.RoleMetrics: "metrics", server.RoleAdmin: "admin", server.RoleOverrides: "overrides"}
	var served, described []string
	for _, e := range newFront(t, setup{Rules: oneBucket, ForwardAuth: true}).Front.(*Front).endpoints() {
		served = append(served, fmt.Sprintf("%s %s, role %q, ports %s", e.Method, e.Path, roles[e.Role], ports[e.Listener]))
	}
	for _, o := range d.Operations {
		described = append(described, fmt.Sprintf("%s %s, role %q, ports %s", o.Method, o.Path, o.Role, o.Ports))
	}
	for _, row := range served {
		if !slices.Contains(described, row) {
			t.Errorf("openapi.yaml lacks %s", row)
		}
	}
	for _, row := range described {
		if !slices.Contains(served, row) {
			t.Errorf("openapi.yaml has %s, which does not exist", row)
		}
	}
}

// sightings collects the statuses that each operation has answered.
type sightings struct {
	t        *testing.T
	document *apitest.Document
	seen     map[*apitest.Operation][]int
}

func (s *sightings) add(method, path string, r apitest.Reply) {
	s.t.Helper()
	if err := s.document.Check(apitest.Call{Method: method, Path: path, Status: r.Status, Header: r.Header, Answer: []byte(r.Body)}); err != nil {
		s.t.Errorf("differs from openapi.yaml: %v", err)
	}
	o := s.document.Find(method, path)
	s.seen[o] = append(s.seen[o], r.Status)
}

// Each endpoint can answer every status in its description, and answers no other one to any of
// these requests.
func TestDescribedStatuses(t *testing.T) {
	d, err := document()
	if err != nil {
		t.Fatal(err)
	}
	s := &sightings{t, d, make(map[*apitest.Operation][]int)}
	s.ask()
	s.breakHandlers()
	virtually(t, s.garble)
	virtually(t, s.overcrowd)
	virtually(t, s.stall)
	for _, o := range d.Operations {
		for _, status := range o.Statuses() {
			if !slices.Contains(s.seen[o], status) {
				t.Errorf("openapi.yaml has an answer %d of %s %s, which no request here gets", status, o.Method, o.Path)
			}
		}
	}
}

// each calls the function for every endpoint on each of its listeners.
func each(n *node, do func(e *server.Endpoint, address string)) {
	for _, e := range n.Front.(*Front).endpoints() {
		for on, address := range map[server.Listener]string{server.OnAPI: n.API, server.OnAdmin: n.Admin} {
			if e.Listener&on != 0 {
				do(&e, address)
			}
		}
	}
}

// ask sends right and wrong requests to each endpoint.
func (s *sightings) ask() {
	n := start(s.t, setup{Rules: strings.Replace(oneBucket, "buckets: {", "buckets: {m: {limit: 1, period: day, report: true}, ", 1) + "allowances: {\"greet\": {r: {kind: bucket, key: account, limit: 99, window: 9s}}}\n", Tokens: someTokens, ForwardAuth: true})
	n.ReloadPolicy = func() ([]file.Problem, error) { return nil, nil }
	send := func(e *server.Endpoint, address, body string, headers ...string) {
		s.t.Helper()
		ask, right := askOf(e.Method, e.Path)
		if body == "" {
			body = right
		}
		s.add(e.Method, e.Path, n.SendAs(e.Method, address+ask, body, headers...))
	}
	const asAdmin = "Bearer " + adminToken
	each(n, func(e *server.Endpoint, address string) {
		if e.Path != "/debug/pprof/profile" {
			send(e, address, "", askAs("Authorization", asAdmin)...)
		}
	})
	const unknownCount = `{"action":"reset","bucket":"plain","key":{"team":"red"}}`
	s.add("POST", "/v1/correct", n.SendAs("POST", n.Admin+"/v1/correct", unknownCount, askAs("Authorization", asAdmin)...))
	s.profile(n)

	// From here on a profile and a trace are already running.
	if err := pprof.StartCPUProfile(io.Discard); err == nil {
		defer pprof.StopCPUProfile()
	}
	if err := trace.Start(io.Discard); err == nil {
		defer trace.Stop()
	}
	each(n, func(e *server.Endpoint, address string) {
		send(e, address, "", askAs()...)
		send(e, address, "", askAs("Authorization", "Bearer "+decideToken)...)
		send(e, address, "", askAs("Authorization", "Bearer "+metricsToken)...)
		send(e, address, "", "Content-Type", "text/plain", "Authorization", asAdmin)
		send(e, address, "{", askAs("Authorization", asAdmin)...)
	})
	each(n, func(e *server.Endpoint, address string) {
		switch e.Path {
		case "/v1/allowances/{operation}":
			s.add(e.Method, e.Path, n.SendAs(e.Method, address+"/v1/allowances/nope", "{}", "Authorization", asAdmin))
		case "/v1/forward-auth":
			for range 3 { // of which two are allowed
				send(e, address, "", "Authorization", asAdmin, "X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/plain", "X-Forwarded-For", "192.0.2.1")
			}
			n.Front.(*Front).ready.Store(false)
			s.add(e.Method, e.Path, n.SendAs("GET", address+e.Path+"?unready=502", "", askAs("Authorization", asAdmin)...))
			n.Front.(*Front).ready.Store(true)
		case "/v1/forward-auth/{path}":
			for range 3 {
				s.add(e.Method, e.Path, n.SendAs("GET", address+"/v1/forward-auth/plain", "", "Authorization", asAdmin, "X-Forwarded-For", "192.0.2.2"))
			}
		case "/v1/restore":
			checked, refused := n.Restores("Authorization", asAdmin)
			s.add(e.Method, e.Path, checked)
			s.add(e.Method, e.Path, refused)
		case "/v1/policy":
			for _, headers := range [][]string{{"Range", "bytes=0-3"}, {"Range", "bytes=9999-"}, {"If-None-Match", "*"}, {"If-Match", `"another"`}} {
				send(e, address, "", append(headers, "Authorization", asAdmin)...)
			}
		case "/debug/pprof/allocs", "/debug/pprof/block", "/debug/pprof/goroutine", "/debug/pprof/heap", "/debug/pprof/mutex", "/debug/pprof/threadcreate":
			s.add(e.Method, e.Path, n.SendAs(e.Method, address+e.Path+"?seconds=x", "", "Authorization", asAdmin))
		}
	})
}

// profile requests a CPU profile with a context that is done. Otherwise it would take at least a
// second.
func (s *sightings) profile(n *node) {
	const path = "/debug/pprof/profile"
	if flag.Lookup("test.cpuprofile").Value.String() != "" { // only one profile can run at a time
		o := s.document.Find("GET", path)
		s.seen[o] = append(s.seen[o], 200)
		return
	}
	left, leave := context.WithCancel(s.t.Context())
	leave()
	r := httptest.NewRequestWithContext(left, "GET", "http://n1"+path, nil)
	w := httptest.NewRecorder()
	for _, e := range n.Front.(*Front).endpoints() {
		if e.Path == path {
			e.Raw.ServeHTTP(w, r)
		}
	}
	s.add("GET", path, apitest.ReadReply(s.t, w.Result()))
}

// garble sends requests that cannot be read or are too long.
func (s *sightings) garble(t *testing.T, w *world) {
	n := w.Serving(setup{Rules: oneBucket, ForwardAuth: true})
	long := strings.Repeat(" ", server.MaxBodyBytes+1)
	each(n, func(e *server.Endpoint, address string) {
		headers := []string{"no colon", "X: " + strings.Repeat("y", 2*server.MaxHeaderBytes)}
		if address == n.API {
			headers = append(headers, fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(long), long[:8<<10]))
		} else if e.Method == http.MethodPost {
			s.add(e.Method, e.Path, n.SendAs(e.Method, address+e.Path, long, "Content-Type", "application/json"))
		}
		for _, header := range headers {
			c := n.Dial(address)
			c.Send(e.Method + " " + e.Path + " HTTP/1.1\r\nHost: x\r\n" + header + "\r\n\r\n")
			s.add(e.Method, e.Path, c.Receive())
		}
	})
}

// overcrowd sends requests to a node that accepts no more connections.
func (s *sightings) overcrowd(t *testing.T, w *world) {
	n := w.Serving(setup{Rules: oneBucket, ForwardAuth: true, Connections: 1})
	n.Dial(n.API)
	for range 1024 { // the limit of the admin listener
		n.Dial(n.Admin)
	}
	synctest.Wait()
	each(n, func(e *server.Endpoint, address string) { s.add(e.Method, e.Path, n.Dial(address).Receive()) })
}

// breakHandlers sends requests to a node whose handlers panic.
func (s *sightings) breakHandlers() {
	broken := setup{Rules: oneBucket, ForwardAuth: true}
	n := newFront(s.t, broken)
	replace(n, func(e *server.Endpoint) { e.Handle = func(*server.Request) server.Answer { panic("a fault") } })
	n.Serve()
	each(n, func(e *server.Endpoint, address string) {
		if address == n.API {
			s.add(e.Method, e.Path, n.Send(e.Method, address+e.Path, ""))
		}
	})
}

// stall begins a request to each endpoint of the API, and never finishes it.
func (s *sightings) stall(t *testing.T, w *world) {
	n := w.Serving(setup{Rules: oneBucket, ForwardAuth: true})
	for _, o := range s.document.Operations {
		if !slices.Contains(o.Ports, ports[server.OnAPI][0]) {
			continue
		}
		c, began := n.Dial(n.API), time.Now()
		c.Send(o.Method + " " + o.Path + " HTTP/1.1\r\n")
		s.add(o.Method, o.Path, c.Receive())
		if !c.Ended() || time.Since(began) < 10*time.Second || time.Since(began) > 11*time.Second {
			t.Errorf("%s: the connection did not end after 10 s", o.Path)
		}
	}
}

// GET /openapi.json returns the description as JSON.
func TestDescriptionIsServed(t *testing.T) {
	n := start(t, setup{Rules: oneBucket, NotReady: true, Tokens: someTokens, ForwardAuth: true})
	r := n.Send("GET", n.API+"/openapi.json", "")
	same(t, "status", r.Status, 200)
	same(t, "type", r.Header.Get("Content-Type"), "application/json")
	same(t, "beginning", r.Body[:18], `{"openapi":"3.1.0"`)
	served, err := apitest.Read([]byte(r.Body))
	if err != nil {
		t.Fatal(err)
	}
	same(t, "operations", len(served.Operations), len(n.Front.(*Front).endpoints()))
	head := n.Send("HEAD", n.API+"/openapi.json", "")
	same(t, "status of HEAD", head.Status, 200)
	same(t, "length by HEAD", head.Header.Get("Content-Length"), fmt.Sprint(len(r.Body)))
}
